// The sticky assignors give partitions to two members at once if a member still owns a partition that no
// longer exists. That happens after a topic is deleted and created again with fewer partitions.
//
// The assignor finds the free partitions by walking two sorted lists side by side: all partitions, and the
// owned ones. It never gets past the one that does not exist, so it takes every later partition for free.
// In the control, the topic keeps its size. If all members have the same subscription, the assignor can throw
// IllegalStateException in every rebalance instead.
//
// Seen with kafka-clients 4.1.2 and 4.4.0.
// Usage: java -cp "$KAFKA_LIBS/*" JavaStickyAssignorTwoOwners.java. Needs no broker. Exits with 1 if the bug shows.

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.GroupSubscription;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.Subscription;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.common.Cluster;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.PartitionInfo;
import org.apache.kafka.common.TopicPartition;

public class JavaStickyAssignorTwoOwners {
    private static final int GENERATION = 1;

    public static void main(String[] args) {
        if (hasTwoOwners(2)) {
            throw new AssertionError("the control failed");
        }
        System.exit(hasTwoOwners(1) ? 1 : 0);
    }

    /** Rebalances a group in which the topic "recreated" had two partitions, and now has the given number. */
    private static boolean hasTwoOwners(int recreatedCount) {
        var subscriptions = Map.of(
                "first", subscription(List.of("shared"), partitions("shared", 4)),
                "second", subscription(List.of("shared", "recreated"), partitions("recreated", 2)));
        var existing = partitions("shared", 4);
        existing.addAll(partitions("recreated", recreatedCount));
        var result = new CooperativeStickyAssignor().assign(cluster(existing), new GroupSubscription(subscriptions));

        var first = result.groupAssignment().get("first").partitions();
        var second = result.groupAssignment().get("second").partitions();
        var both = new HashSet<>(first);
        both.retainAll(second);
        System.out.printf("With %d of 2 partitions left: first %s, second %s, both %s%n",
                recreatedCount, first, second, both);
        return !both.isEmpty();
    }

    private static Subscription subscription(List<String> topics, List<TopicPartition> owned) {
        return new Subscription(topics, null, owned, GENERATION, Optional.empty());
    }

    private static List<TopicPartition> partitions(String topic, int count) {
        var partitions = new ArrayList<TopicPartition>();
        for (int index = 0; index < count; index++) {
            partitions.add(new TopicPartition(topic, index));
        }
        return partitions;
    }

    private static Cluster cluster(List<TopicPartition> partitions) {
        Node broker = new Node(1, "localhost", 9092);
        Node[] replicas = {broker};
        var infos = new ArrayList<PartitionInfo>();
        for (TopicPartition partition : partitions) {
            infos.add(new PartitionInfo(partition.topic(), partition.partition(), broker, replicas, replicas));
        }
        return new Cluster("cluster", List.of(broker), infos, Set.of(), Set.of());
    }
}
