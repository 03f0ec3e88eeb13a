// With group.protocol=consumer, the automatic commit before a revocation can cover records that the application is
// still processing, so a crash skips them. While that commit is in flight, poll() keeps returning records of the
// partitions that stay. If it fails, a background thread retries it with the positions as they are by then.
// The only fault: a proxy holds that commit for two seconds, and closes the connection. The control lets it pass.
//
// Seen with kafka-clients 4.1.2 and 4.4.0 on Kafka 4.4.0.
// Usage: java -cp "$KAFKA_LIBS/*" JavaRetriedCommitBeforeRevocation.java HOST PORT, as a single local broker advertises them.
// Exits with 1 if the bug shows.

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
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaRetriedCommitBeforeRevocation {
    private static final short METADATA = 3;
    private static final short OFFSET_COMMIT = 8;
    private static final short FIND_COORDINATOR = 10;
    private static final Duration POLL = Duration.ofMillis(50);
    private static final AtomicBoolean DROPS_COMMIT = new AtomicBoolean();
    private static final AtomicBoolean HAS_SEEN_COMMIT = new AtomicBoolean();

    public static void main(String[] args) throws Exception {
        var listener = new ServerSocket(0);
        acceptInBackground(listener, args[0], Integer.parseInt(args[1]));
        Map<String, Object> direct = Map.of("bootstrap.servers", args[0] + ":" + args[1]);
        try (var admin = Admin.create(direct);
                var producer = new KafkaProducer<>(direct, new StringSerializer(), new StringSerializer())) {
            if (commitsEarly(admin, producer, listener.getLocalPort(), false)) {
                throw new AssertionError("the control failed");
            }
            System.exit(commitsEarly(admin, producer, listener.getLocalPort(), true) ? 1 : 0);
        }
    }

    private static boolean commitsEarly(Admin admin, KafkaProducer<String, String> producer, int proxyPort,
            boolean hasFault) throws Exception {
        String kept = "kept-" + UUID.randomUUID();
        String revoked = "revoked-" + UUID.randomUUID();
        admin.createTopics(List.of(new NewTopic(kept, 1, (short) 1), new NewTopic(revoked, 1, (short) 1))).all().get();
        // The long interval rules out the periodic commit.
        Map<String, Object> settings = Map.of("bootstrap.servers", "127.0.0.1:" + proxyPort, "group.id", kept,
                "group.protocol", "consumer", "auto.offset.reset", "earliest", "auto.commit.interval.ms", 600_000);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(kept, revoked));
            producer.send(new ProducerRecord<>(kept, "finished")).get();
            awaitRecord(consumer);

            DROPS_COMMIT.set(hasFault);
            HAS_SEEN_COMMIT.set(false);
            consumer.subscribe(List.of(kept));
            while (!HAS_SEEN_COMMIT.get()) {
                consumer.poll(POLL);
            }
            producer.send(new ProducerRecord<>(kept, "unfinished")).get();
            awaitRecord(consumer);
            // The application is processing the record at offset 1.
            Thread.sleep(5000);

            var offsets = admin.listConsumerGroupOffsets(kept).partitionsToOffsetAndMetadata().get();
            var committed = offsets.get(new TopicPartition(kept, 0));
            System.out.printf("%s: while offset 1 is being processed, the group has %s%n",
                    hasFault ? "Retried commit" : "Control", committed == null ? "no offset" : committed.offset());
            return committed != null && committed.offset() > 1;
        }
    }

    private static void awaitRecord(KafkaConsumer<?, ?> consumer) {
        while (consumer.poll(POLL).isEmpty()) {
            Thread.onSpinWait();
        }
    }

    private static void acceptInBackground(ServerSocket listener, String host, int port) {
        var thread = new Thread(() -> {
            try (var client = listener.accept(); var broker = new Socket(host, port)) {
                acceptInBackground(listener, host, port);
                relay(client, broker, host);
            } catch (IOException | InterruptedException closed) {
                // The consumer reconnects.
            }
        });
        thread.setDaemon(true);
        thread.start();
    }

    private static void relay(Socket client, Socket broker, String host) throws IOException, InterruptedException {
        while (true) {
            byte[] request = readFrame(client);
            short api = ByteBuffer.wrap(request).getShort(Integer.BYTES);
            if (api == OFFSET_COMMIT) {
                HAS_SEEN_COMMIT.set(true);
                if (DROPS_COMMIT.getAndSet(false)) {
                    Thread.sleep(2000);
                    return;
                }
            }
            broker.getOutputStream().write(request);
            byte[] response = readFrame(broker);
            if (api == METADATA || api == FIND_COORDINATOR) {
                response = new String(response, ISO_8859_1)
                        .replace(address(host, broker.getPort()), address(host, client.getLocalPort()))
                        .getBytes(ISO_8859_1);
            }
            client.getOutputStream().write(response);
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
