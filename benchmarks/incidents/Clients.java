import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * A producer and a consumer for acks=1, and the same for acks=all, each pair on a topic of its own. All other client
 * settings are Kafka's defaults.
 *
 * <p>Usage: {@code java Clients.java BOOTSTRAP_SERVERS DIRECTORY}. It reads commands from standard input, and answers
 * each with a line. {@code in-sync} waits until all replicas are. {@code stop} ends the load, reads the topics again, and
 * writes DIRECTORY/ACKS.csv, which has a line for each acknowledged record.
 */
public class Clients {
    static final int PARTITIONS = 4;
    /** Two cores must have time to spare. On a full machine, the figures would measure its queues. */
    static final int RECORDS_PER_SECOND = 80;
    static final List<String> ACKS = List.of("1", "all");

    static String servers;
    static volatile boolean isProducing = true;
    static volatile boolean isConsuming = true;

    public static void main(String[] args) throws Exception {
        servers = args[0];
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", servers))) {
            while (admin.describeCluster().nodes().get().size() < 3) Thread.sleep(200);
            admin.createTopics(ACKS.stream().map(Clients::topic).toList()).all().get();
        }
        List<Load> loads = ACKS.stream().map(Load::new).toList();
        Scanner commands = new Scanner(System.in);
        while (commands.nextLine().equals("in-sync")) {
            while (!isInSync()) Thread.sleep(200);
            System.out.println("done");
        }
        isProducing = false;
        for (Load load : loads) load.producer.join();
        // Consumers get the time to read the last records.
        Thread.sleep(2000);
        isConsuming = false;
        for (Load load : loads) load.write(Path.of(args[1], load.acks + ".csv"));
        System.out.println("done");
    }

    /** Broker 1 leads the partitions 0 and 3. */
    static NewTopic topic(String acks) {
        Map<Integer, List<Integer>> replicas = new HashMap<>();
        for (int p = 0; p < PARTITIONS; p++) replicas.put(p, List.of(p % 3 + 1, (p + 1) % 3 + 1, (p + 2) % 3 + 1));
        return new NewTopic(acks, replicas).configs(Map.of("min.insync.replicas", "2"));
    }

    static boolean isInSync() throws InterruptedException {
        Admin admin = Admin.create(Map.of("bootstrap.servers", servers));
        try (admin) {
            return admin.describeTopics(ACKS).allTopicNames().get().values().stream()
                .flatMap(topic -> topic.partitions().stream())
                .allMatch(partition -> partition.isr().size() == 3);
        } catch (java.util.concurrent.ExecutionException brokerIsStarting) {
            return false;
        }
    }

    static class Load {
        final String acks;
        final Thread producer = new Thread(this::produce);
        final Thread consumer = new Thread(this::consume);
        /** The times at which each record was acknowledged and first consumed, in milliseconds since 1970. */
        final Map<Long, Long> acknowledged = new ConcurrentHashMap<>(), consumed = new ConcurrentHashMap<>();

        Load(String acks) {
            this.acks = acks;
            producer.start();
            consumer.start();
        }

        void produce() {
            Map<String, Object> settings = Map.of("bootstrap.servers", servers, "acks", acks);
            try (var client = new KafkaProducer<>(settings, new LongSerializer(), new LongSerializer())) {
                long start = System.nanoTime();
                for (long next = 0; isProducing; next++) {
                    long value = next;
                    LockSupport.parkNanos(start + value * 1_000_000_000 / RECORDS_PER_SECOND - System.nanoTime());
                    client.send(new ProducerRecord<>(acks, (int) (value % PARTITIONS), null, value), (stored, error) -> {
                        if (error == null) acknowledged.put(value, System.currentTimeMillis());
                    });
                }
            }
        }

        KafkaConsumer<Long, Long> newConsumer() {
            Map<String, Object> settings = Map.of("bootstrap.servers", servers, "auto.offset.reset", "earliest");
            var client = new KafkaConsumer<>(settings, new LongDeserializer(), new LongDeserializer());
            client.assign(IntStream.range(0, PARTITIONS).mapToObj(p -> new TopicPartition(acks, p)).toList());
            return client;
        }

        void consume() {
            try (var client = newConsumer()) {
                while (isConsuming) {
                    for (var record : client.poll(Duration.ofMillis(100))) {
                        consumed.putIfAbsent(record.value(), System.currentTimeMillis());
                    }
                }
            }
        }

        Set<Long> readAll() {
            Set<Long> stored = new HashSet<>();
            try (var client = newConsumer()) {
                Map<TopicPartition, Long> ends = client.endOffsets(client.assignment());
                while (ends.entrySet().stream().anyMatch(end -> client.position(end.getKey()) < end.getValue())) {
                    client.poll(Duration.ofMillis(100)).forEach(record -> stored.add(record.value()));
                }
            }
            return stored;
        }

        void write(Path file) throws Exception {
            consumer.join();
            Set<Long> stored = readAll();
            List<String> lines = new ArrayList<>(List.of("partition,acknowledged_ms,consumed_ms,is_stored"));
            acknowledged.forEach((value, time) -> lines.add(
                value % PARTITIONS + "," + time + "," + Objects.toString(consumed.get(value), "") + "," + stored.contains(value)));
            Files.write(file, lines);
        }
    }
}
