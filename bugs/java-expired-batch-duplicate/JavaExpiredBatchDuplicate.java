// An idempotent producer of kafka-clients 3.2.1 to 3.5.2 writes a record twice. A batch expires while its
// request is in flight, so the producer bumps its epoch. When that request fails, Sender.failBatch handles the
// batch again and bumps the epoch again. This renumbers the next batch, which the broker has already appended.
// Since 3.6.0, as a side effect of KAFKA-14884, a batch is handled once.
// The only fault: a proxy withholds responses until the first record expires.
//
// Later versions, up to at least 4.4.0, still bump the epoch if they see the request fail after the batch's deadline,
// but before they have expired it. That also renumbers the next batch, whose result is unknown. With the argument
// "pause", the process stops across that deadline, as in a long garbage collection.
//
// Usage: java -cp "$KAFKA_LIBS/*" JavaExpiredBatchDuplicate.java HOST PORT [pause]
// HOST and PORT are those that a single local broker advertises.

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaExpiredBatchDuplicate {
    private static final short PRODUCE = 0;
    private static final short METADATA = 3;
    private static final String TOPIC = "expired-batch-" + UUID.randomUUID();
    private static volatile boolean isFaulty;

    public static void main(String[] args) throws Exception {
        Map<String, Object> direct = Map.of("bootstrap.servers", args[0] + ":" + args[1]);
        try (var admin = Admin.create(direct)) {
            admin.createTopics(List.of(new NewTopic(TOPIC, 1, (short) 1))).all().get();
        }
        int proxyPort = startProxy(args[0], Integer.parseInt(args[1]));
        if (args.length > 2) {
            produceWithPause(proxyPort);
        } else {
            produce(proxyPort);
        }
        printLog(direct);
    }

    private static void produce(int proxyPort) throws Exception {
        // The retry is sent after 6 s, expires after 9 s, and times out after 12 s.
        Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:" + proxyPort,
                "enable.idempotence", true, "request.timeout.ms", 6000, "delivery.timeout.ms", 9000);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(TOPIC, "warm-up")).get();
            isFaulty = true;
            try {
                producer.send(new ProducerRecord<>(TOPIC, "expires")).get();
            } catch (ExecutionException expected) {
                System.out.println(expected.getCause());
            }
            isFaulty = false;
            long offset = producer.send(new ProducerRecord<>(TOPIC, "sent once")).get().offset();
            System.out.println("\"sent once\" was acknowledged at offset " + offset);
        }
    }

    private static void produceWithPause(int proxyPort) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:" + proxyPort,
                "enable.idempotence", true, "request.timeout.ms", 5000, "delivery.timeout.ms", 6000);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(TOPIC, "warm-up")).get();
            isFaulty = true;
            producer.send(new ProducerRecord<>(TOPIC, "expires"));
            Thread.sleep(3500);
            var second = producer.send(new ProducerRecord<>(TOPIC, "sent once"));
            Thread.sleep(500);
            isFaulty = false;
            // The pause lasts from 4 s to 7 s. The second record's deadline is at 9.5 s.
            String pid = String.valueOf(ProcessHandle.current().pid());
            new ProcessBuilder("sh", "-c", "kill -STOP $0; sleep 3; kill -CONT $0", pid).start().waitFor();
            System.out.println("\"sent once\" was acknowledged at offset " + second.get().offset());
        }
    }

    private static void printLog(Map<String, Object> settings) {
        var partition = new TopicPartition(TOPIC, 0);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(partition));
            consumer.seek(partition, 0);
            long end = consumer.endOffsets(List.of(partition)).get(partition);
            while (consumer.position(partition) < end) {
                consumer.poll(Duration.ofSeconds(1)).forEach(it -> System.out.println(it.offset() + ": " + it.value()));
            }
        }
    }

    private static int startProxy(String host, int port) throws IOException {
        var listener = new ServerSocket(0);
        acceptInBackground(listener, host, port);
        return listener.getLocalPort();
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

    /** Forwards every request. A connection stays silent once a Produce response has been withheld. */
    private static void relay(Socket client, Socket broker, String host) throws IOException {
        boolean isSilent = false;
        while (true) {
            byte[] request = readFrame(client);
            short api = ByteBuffer.wrap(request).getShort(Integer.BYTES);
            broker.getOutputStream().write(request);
            byte[] response = readFrame(broker);
            if (api == METADATA) {
                response = new String(response, ISO_8859_1)
                        .replace(address(host, broker.getPort()), address(host, client.getLocalPort()))
                        .getBytes(ISO_8859_1);
            }
            isSilent |= api == PRODUCE && isFaulty;
            if (!isSilent) {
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
