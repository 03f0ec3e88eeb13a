// With group.protocol=consumer, consecutive calls of commitAsync can reach the broker in another order, although
// its documentation guarantees their order. All of them succeed, and the group is left with an older offset.
// There is no fault. The consumer also subscribes to a missing topic, which keeps it refreshing its metadata.
// It is a race, so the program makes many attempts. The control uses the classic protocol.
//
// Seen with kafka-clients 3.8.0 on Kafka 4.4.0.
// Usage: java -cp "$KAFKA_LIBS/*" JavaReorderedCommits.java BOOTSTRAP. Exits with 1 if the bug shows.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class JavaReorderedCommits {
    private static final int ATTEMPTS = 200;
    private static final int COMMITS = 6;

    public static void main(String[] args) throws Exception {
        if (reorders(args[0], "classic")) {
            throw new AssertionError("the control failed");
        }
        System.exit(reorders(args[0], "consumer") ? 1 : 0);
    }

    private static boolean reorders(String bootstrap, String protocol) throws Exception {
        String topic = "reordered-commits-" + UUID.randomUUID();
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
        }
        var partition = new TopicPartition(topic, 0);
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic,
                "group.protocol", protocol, "enable.auto.commit", false, "allow.auto.create.topics", false);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic, topic + "-missing"));
            while (consumer.assignment().isEmpty()) {
                consumer.poll(Duration.ofMillis(100));
            }
            for (int attempt = 1; attempt <= ATTEMPTS; attempt++) {
                // The consumer's thread must not wake up meanwhile, or it refreshes its metadata at the first chance.
                Thread.sleep(130);
                long last = (long) attempt * COMMITS;
                commitUpTo(consumer, partition, last);
                long committed = consumer.committed(Set.of(partition)).get(partition).offset();
                if (committed != last) {
                    System.out.printf("%s: attempt %d committed %d last, but the group has %d%n",
                            protocol, attempt, last, committed);
                    return true;
                }
            }
        }
        System.out.printf("%s: all %d attempts kept their order%n", protocol, ATTEMPTS);
        return false;
    }

    /** Commits the offsets up to the last one without waiting between them, and then waits for the callbacks. */
    private static void commitUpTo(KafkaConsumer<?, ?> consumer, TopicPartition partition, long last) {
        var callbacks = new CountDownLatch(COMMITS);
        for (long offset = last - COMMITS + 1; offset <= last; offset++) {
            consumer.commitAsync(Map.of(partition, new OffsetAndMetadata(offset)), (offsets, error) -> {
                if (error != null) {
                    throw new AssertionError("a commit failed", error);
                }
                callbacks.countDown();
            });
        }
        while (callbacks.getCount() > 0) {
            consumer.poll(Duration.ofMillis(1));
        }
    }
}
