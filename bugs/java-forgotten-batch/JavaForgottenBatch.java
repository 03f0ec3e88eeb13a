// An idempotent producer retries a batch in vain until delivery.timeout.ms expires, and its partition gets no writes
// meanwhile. A broker recognizes only the last five batches of a producer. The producer limits its requests in flight
// to five, but not the batches that it sends past one that is waiting for a retry. So the broker forgets that batch,
// and answers each further retry with OUT_OF_ORDER_SEQUENCE_NUMBER.
// The only fault: the broker appends a batch, but a proxy replaces its first two results with NOT_LEADER_OR_FOLLOWER.
// The control has one request in flight.
//
// Seen with kafka-clients 4.4.0 on Kafka 4.4.0. The proxy understands Produce v13.
// Usage: java -cp "$KAFKA_LIBS/*" JavaForgottenBatch.java HOST PORT, as a single local broker advertises them.
// Exits with 1 if the bug shows.

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaForgottenBatch {
    private static final short PRODUCE = 0;
    private static final short METADATA = 3;
    private static final short NOT_LEADER_OR_FOLLOWER = 6;
    /** Where a response has the error code of its first partition. */
    private static final int ERROR_POSITION = 31;
    private static final String VICTIM = "victim";
    private static final AtomicInteger ERRORS_LEFT = new AtomicInteger();

    public static void main(String[] args) throws Exception {
        var listener = new ServerSocket(0);
        acceptInBackground(listener, args[0], Integer.parseInt(args[1]));
        if (expires(listener.getLocalPort(), 1)) {
            throw new AssertionError("the control failed");
        }
        System.exit(expires(listener.getLocalPort(), 5) ? 1 : 0);
    }

    private static boolean expires(int proxyPort, int inFlight) throws Exception {
        String bootstrap = "127.0.0.1:" + proxyPort;
        String topic = "forgotten-batch-" + UUID.randomUUID();
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
        }
        // Each record gets a batch of its own.
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "batch.size", 1,
                "max.in.flight.requests.per.connection", inFlight,
                "request.timeout.ms", 5000, "delivery.timeout.ms", 15000);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "warm-up")).get();
            ERRORS_LEFT.set(2);
            var victim = producer.send(new ProducerRecord<>(topic, VICTIM));
            for (int record = 0; record < 20; record++) {
                producer.send(new ProducerRecord<>(topic, "later"));
            }
            System.out.println(inFlight + " in flight: acknowledged at offset " + victim.get().offset());
            return false;
        } catch (ExecutionException failure) {
            System.out.println(inFlight + " in flight: " + failure.getCause());
            return true;
        }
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

    private static void relay(Socket client, Socket broker, String host) throws IOException {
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
            boolean hasVictim = api == PRODUCE && new String(request, ISO_8859_1).contains(VICTIM);
            if (hasVictim && ERRORS_LEFT.getAndDecrement() > 0) {
                ByteBuffer.wrap(response).putShort(ERROR_POSITION, NOT_LEADER_OR_FOLLOWER);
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
