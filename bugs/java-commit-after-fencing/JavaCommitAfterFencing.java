// With group.protocol=consumer, a member that has exceeded max.poll.interval.ms can still commit. It has left its
// group, so it sends the commit without a member id, as a consumer with a manual assignment would. The coordinator
// accepts that whenever the group is empty, as during a restart, and so replaces the offset of a later owner.
// There is no fault. The control uses the classic protocol, with which commitSync throws CommitFailedException.
//
// Seen with kafka-clients 4.4.0 on Kafka 4.4.0.
// Usage: java -cp "$KAFKA_LIBS/*" JavaCommitAfterFencing.java BOOTSTRAP. Exits with 1 if the bug shows.

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class JavaCommitAfterFencing {
    private static final long OLD_OFFSET = 1;
    private static final long NEW_OFFSET = 2;

    public static void main(String[] args) throws Exception {
        if (movesBack(args[0], "classic")) {
            throw new AssertionError("the control failed");
        }
        System.exit(movesBack(args[0], "consumer") ? 1 : 0);
    }

    private static boolean movesBack(String bootstrap, String protocol) throws Exception {
        String name = "commit-after-fencing-" + UUID.randomUUID();
        var partition = new TopicPartition(name, 0);
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", name,
                "group.protocol", protocol, "enable.auto.commit", false, "max.poll.interval.ms", 3000);
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(name, 1, (short) 1))).all().get();
            try (var slow = newOwner(settings, name)) {
                // It gets the partition because the first member no longer polls.
                try (var successor = newOwner(settings, name)) {
                    successor.commitSync(Map.of(partition, new OffsetAndMetadata(NEW_OFFSET)));
                }
                slow.commitSync(Map.of(partition, new OffsetAndMetadata(OLD_OFFSET)));
            } catch (CommitFailedException expected) {
                System.out.println(protocol + ": the late commit failed");
            }
            var offsets = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
            long committed = offsets.get(partition).offset();
            System.out.printf("%s: the last owner committed %d, and the group has %d%n", protocol, NEW_OFFSET, committed);
            return committed == OLD_OFFSET;
        }
    }

    /** Returns a new member, once it owns the only partition of the topic. */
    private static KafkaConsumer<String, String> newOwner(Map<String, Object> settings, String topic) {
        var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        while (consumer.assignment().isEmpty()) {
            consumer.poll(Duration.ofMillis(100));
        }
        return consumer;
    }
}
