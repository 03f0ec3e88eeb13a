// With group.protocol=consumer, a member is given a partition while it does not poll, and then exceeds
// max.poll.interval.ms. Its next poll calls onPartitionsAssigned for that partition, although the member has left
// the group and another one owns it. onPartitionsLost then omits the partition, so the listener is never told to
// release it. There is no fault. The control uses the classic protocol.
//
// Usage: java -cp "$KAFKA_LIBS/*" JavaAssignedAfterFencing.java BOOTSTRAP

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

public class JavaAssignedAfterFencing {
    private static final int PARTITIONS = 2;
    /** It outlasts two of the broker's default heartbeat intervals, so the slow member learns of its partition. */
    private static final int MAX_POLL_INTERVAL_MS = 12_000;

    public static void main(String[] args) throws Exception {
        run(args[0], "classic");
        run(args[0], "consumer");
    }

    private static void run(String bootstrap, String protocol) throws Exception {
        String topic = "fenced-" + UUID.randomUUID();
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(topic, PARTITIONS, (short) 1))).all().get();
        }
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic,
                "group.protocol", protocol, "max.poll.interval.ms", MAX_POLL_INTERVAL_MS, "enable.auto.commit", false);
        try (var slow = new Member(settings, topic)) {
            try (var leaving = new Member(settings, topic)) {
                pollUntil(() -> slow.owned.size() == 1 && leaving.owned.size() == 1, slow, leaving);
            }
            // From here on, the slow member is busy with its records.
            Thread.sleep(MAX_POLL_INTERVAL_MS + 1000);
            try (var successor = new Member(settings, topic)) {
                pollUntil(() -> successor.owned.size() == PARTITIONS, successor);
                pollUntil(() -> slow.hasLost, slow);
                System.out.printf("protocol: %s, after onPartitionsLost the slow listener holds %s, and the other %s%n",
                        protocol, slow.owned, successor.owned);
            }
        }
    }

    private static void pollUntil(BooleanSupplier condition, Member... members) {
        while (!condition.getAsBoolean()) {
            for (Member member : members) {
                member.consumer.poll(Duration.ofMillis(50));
            }
        }
    }

    /** A consumer, and the partitions that its listener believes it owns. */
    private static class Member implements ConsumerRebalanceListener, AutoCloseable {
        final KafkaConsumer<String, String> consumer;
        final Set<Integer> owned = new TreeSet<>();
        boolean hasLost;

        Member(Map<String, Object> settings, String topic) {
            consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
            consumer.subscribe(List.of(topic), this);
        }

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> owned.add(partition.partition()));
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
            partitions.forEach(partition -> owned.remove(partition.partition()));
        }

        @Override
        public void onPartitionsLost(Collection<TopicPartition> partitions) {
            onPartitionsRevoked(partitions);
            hasLost = true;
        }

        @Override
        public void close() {
            consumer.close();
        }
    }
}
