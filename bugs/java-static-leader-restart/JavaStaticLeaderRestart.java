// A partition that appears while the static leader of a group restarts is never assigned, and nothing reports that.
// Only the leader watches the metadata for new partitions. When it returns, the coordinator hands it its old assignment
// and tells it to skip the assignor (KIP-814). It then takes the current metadata for that of its assignment.
// There is no fault. In the control, the partition appears after the restart.
//
// Seen with kafka-clients 4.1.2 and 4.4.0 on Kafka 4.4.0, with the classic protocol.
// Usage: java -cp "$KAFKA_LIBS/*" JavaStaticLeaderRestart.java BOOTSTRAP. Exits with 1 if the bug shows.

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

public class JavaStaticLeaderRestart {
    /** Longer than a session, and 40 times the age of the metadata. */
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    public static void main(String[] args) throws Exception {
        try (var admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
            if (!getsNewPartition(admin, args[0], false)) {
                throw new AssertionError("the control failed");
            }
            System.exit(getsNewPartition(admin, args[0], true) ? 0 : 1);
        }
    }

    private static boolean getsNewPartition(Admin admin, String bootstrap, boolean isDuringRestart) throws Exception {
        String topic = "static-leader-" + UUID.randomUUID();
        admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
        try (var member = member(bootstrap, topic)) {
            if (!awaitPartitions(member, 1)) {
                throw new AssertionError("the member did not join");
            }
        }
        if (isDuringRestart) {
            addPartition(admin, topic);
        }
        try (var member = member(bootstrap, topic)) {
            awaitPartitions(member, 1);
            if (!isDuringRestart) {
                addPartition(admin, topic);
            }
            boolean hasBoth = awaitPartitions(member, 2);
            System.out.printf("A partition is added %s the restart: the only member has %d of 2%n",
                    isDuringRestart ? "during" : "after", member.assignment().size());
            return hasBoth;
        }
    }

    private static void addPartition(Admin admin, String topic) throws Exception {
        admin.createPartitions(Map.of(topic, NewPartitions.increaseTo(2))).all().get();
        // The broker learns of it a moment after the controller.
        Thread.sleep(1000);
    }

    private static KafkaConsumer<String, String> member(String bootstrap, String topic) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic,
                "group.protocol", "classic", "group.instance.id", "only", "session.timeout.ms", 15_000,
                "metadata.max.age.ms", 500);
        var member = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        member.subscribe(List.of(topic));
        return member;
    }

    private static boolean awaitPartitions(KafkaConsumer<?, ?> member, int count) {
        var deadline = Instant.now().plus(PATIENCE);
        while (member.assignment().size() < count && Instant.now().isBefore(deadline)) {
            member.poll(Duration.ofMillis(100));
        }
        return member.assignment().size() >= count;
    }
}
