// A consumer with a SubscriptionPattern (KIP-848) stops refreshing its metadata when one of its topics is
// deleted, so it never consumes a topic that the coordinator assigns to it afterward.
//
// It asks for metadata by topic id, and a deleted topic has no name in the response. MetadataResponse.errors()
// then throws before NetworkClient notes that the request has ended. The first two runs are controls, which
// delete nothing or match the pattern in the client. The third shows that a rebootstrap does not help.
//
// Usage: java -cp "$KAFKA_LIBS/*" JavaRegexAfterDeletion.java BOOTSTRAP

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaRegexAfterDeletion {
    private static final int DEFAULT_TRIGGER_MS = 300_000;
    private static final Duration LIMIT = Duration.ofSeconds(60);

    public static void main(String[] args) throws Exception {
        run(args[0], true, false, DEFAULT_TRIGGER_MS);
        run(args[0], false, true, DEFAULT_TRIGGER_MS);
        run(args[0], true, true, 30_000);
        run(args[0], true, true, DEFAULT_TRIGGER_MS);
    }

    private static void run(String bootstrap, boolean matchesOnBroker, boolean deletes, int triggerMs) throws Exception {
        String group = "regex-" + UUID.randomUUID(), first = group + "-1", second = group + "-2";
        Map<String, Object> cluster = Map.of("bootstrap.servers", bootstrap);
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", group,
                "group.protocol", "consumer", "auto.offset.reset", "earliest", "enable.auto.commit", false,
                "allow.auto.create.topics", false, "metadata.max.age.ms", 5000,
                "metadata.recovery.rebootstrap.trigger.ms", triggerMs);
        try (var admin = Admin.create(cluster);
             var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            createWithRecord(admin, cluster, first);
            if (matchesOnBroker) {
                consumer.subscribe(new SubscriptionPattern(group + ".*"));
            } else {
                consumer.subscribe(Pattern.compile(group + ".*"));
            }
            if (!receives(consumer)) {
                throw new IllegalStateException("no record from the first topic");
            }
            if (deletes) {
                admin.deleteTopics(List.of(first)).all().get();
            }
            createWithRecord(admin, cluster, second);
            Instant start = Instant.now();
            boolean received = receives(consumer);
            long seconds = Duration.between(start, Instant.now()).toSeconds();
            var members = admin.describeConsumerGroups(List.of(group)).all().get().get(group).members();
            boolean assigned = members.stream().flatMap(it -> it.assignment().topicPartitions().stream())
                    .anyMatch(it -> it.topic().equals(second));
            System.out.printf("matched on broker: %b, deleted: %b, trigger: %d ms, new topic assigned: %b, received: %b after %d s%n",
                    matchesOnBroker, deletes, triggerMs, assigned, received, seconds);
        }
    }

    private static void createWithRecord(Admin admin, Map<String, Object> cluster, String topic) throws Exception {
        admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
        try (var producer = new KafkaProducer<>(cluster, new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>(topic, "x")).get();
        }
    }

    private static boolean receives(KafkaConsumer<String, String> consumer) {
        for (Instant end = Instant.now().plus(LIMIT); Instant.now().isBefore(end); ) {
            if (!consumer.poll(Duration.ofMillis(500)).isEmpty()) {
                return true;
            }
        }
        return false;
    }
}
