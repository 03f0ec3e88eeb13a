// An idempotent producer of kafka-clients 4.4.0 writes a record twice, although no send fails. A broker accepts any
// sequence number as the first of a producer that it does not know (KAFKA-15591). So the second batch can be
// appended although the first was lost, and the retry of the first then gets OUT_OF_ORDER_SEQUENCE_NUMBER. The
// producer bumps its epoch and renumbers both batches, so the broker does not recognize the second.
// The only fault: a proxy discards one Produce request, forwards the next, and closes the connection.
// The control sends one record before that, so that the broker knows the producer.
//
// Usage: java -cp "$KAFKA_LIBS/*" JavaOvertakenFirstBatch.java HOST PORT, as a single local broker advertises them.

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaOvertakenFirstBatch {
    private static final short PRODUCE = 0;
    private static final short METADATA = 3;
    private static final Semaphore DISCARDED = new Semaphore(0);
    private static volatile boolean discardsNext;

    public static void main(String[] args) throws Exception {
        Map<String, Object> direct = Map.of("bootstrap.servers", args[0] + ":" + args[1]);
        var listener = new ServerSocket(0);
        acceptInBackground(listener, args[0], Integer.parseInt(args[1]));
        for (boolean isKnown : List.of(true, false)) {
            String topic = "first-batch-" + UUID.randomUUID();
            try (var admin = Admin.create(direct)) {
                admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
            }
            // This also waits until the partition has a leader.
            readLog(direct, topic);
            produce(listener.getLocalPort(), topic, isKnown);
            System.out.println("the broker knew the producer: " + isKnown + ", log: " + readLog(direct, topic));
        }
    }

    private static void produce(int proxyPort, String topic, boolean isKnown) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:" + proxyPort);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            if (isKnown) {
                producer.send(new ProducerRecord<>(topic, "warm-up")).get();
            }
            discardsNext = true;
            var first = producer.send(new ProducerRecord<>(topic, "first"));
            DISCARDED.acquire();
            producer.send(new ProducerRecord<>(topic, "second")).get();
            first.get();
        }
    }

    private static List<String> readLog(Map<String, Object> settings, String topic) {
        var partition = new TopicPartition(topic, 0);
        var values = new ArrayList<String>();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> values.add(record.value()));
            }
        }
        return values;
    }

    private static void acceptInBackground(ServerSocket listener, String host, int port) {
        var thread = new Thread(() -> {
            try (var client = listener.accept(); var broker = new Socket(host, port)) {
                acceptInBackground(listener, host, port);
                relay(client, broker, host);
            } catch (IOException closed) {
                // The producer reconnects.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    /** Forwards requests, and returns once the broker has handled the Produce request after a discarded one. */
    private static void relay(Socket client, Socket broker, String host) throws IOException {
        boolean hasDiscarded = false;
        while (true) {
            byte[] request = readFrame(client);
            short api = ByteBuffer.wrap(request).getShort(Integer.BYTES);
            if (api == PRODUCE && discardsNext) {
                discardsNext = false;
                hasDiscarded = true;
                DISCARDED.release();
                continue;
            }
            broker.getOutputStream().write(request);
            byte[] response = readFrame(broker);
            if (api == PRODUCE && hasDiscarded) {
                return;
            }
            if (api == METADATA) {
                response = new String(response, ISO_8859_1)
                        .replace(address(host, broker.getPort()), address(host, client.getLocalPort()))
                        .getBytes(ISO_8859_1);
            }
            if (!hasDiscarded) {
                client.getOutputStream().write(response);
            }
        }
    }

    private static String address(String host, int port) {
        return host + new String(ByteBuffer.allocate(Integer.BYTES).putInt(port).array(), ISO_8859_1);
    }

    private static byte[] readFrame(Socket socket) throws IOException {
        var input = new DataInputStream(socket.getInputStream());
        int size = input.readInt();
        byte[] frame = ByteBuffer.allocate(Integer.BYTES + size).putInt(size).array();
        input.readFully(frame, Integer.BYTES, size);
        return frame;
    }
}
