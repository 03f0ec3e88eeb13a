// With group.protocol=consumer, auto-commit can cover the records that the same poll() returns. A crash
// while the application processes them skips them. KAFKA-18641 had the same symptom.
//
// After each poll, this asks the coordinator for the group's offset. The short commit interval only gives the
// race more chances. The control uses the classic protocol.
//
// Seen with kafka-clients 4.2.0 and 4.4.0, but not 4.1.1.
// Usage: java -cp "$KAFKA_LIBS/*" JavaPrematureAutoCommit.java BROKER. It exits with 1 if the bug shows.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaPrematureAutoCommit {
    static final int RECORDS = 500;
    static final int PROCESSING_MS = 20;

    public static void main(String[] args) throws Exception {
        if (prematureCommits(args[0], "classic") > 0) System.exit(2);
        System.exit(prematureCommits(args[0], "consumer") > 0 ? 1 : 0);
    }

    static int prematureCommits(String broker, String protocol) throws Exception {
        String topic = "premature-" + System.nanoTime();
        Map<String, Object> cluster = Map.of("bootstrap.servers", broker);
        Map<String, Object> settings = Map.of("bootstrap.servers", broker, "group.id", topic, "group.protocol", protocol,
                "auto.offset.reset", "earliest", "auto.commit.interval.ms", 10, "max.poll.records", 1);
        try (var admin = Admin.create(cluster);
                var producer = new KafkaProducer<>(cluster, new StringSerializer(), new StringSerializer());
                var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            admin.createTopics(List.of(new NewTopic(topic, 1, (short) 1))).all().get();
            for (int i = 0; i < RECORDS; i++) producer.send(new ProducerRecord<>(topic, "x"));
            producer.flush();
            consumer.subscribe(List.of(topic));
            int processed = 0, premature = 0;
            while (processed < RECORDS) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    Thread.sleep(PROCESSING_MS);
                    if (committedOffset(admin, topic) > record.offset()) premature++;
                    processed++;
                }
            }
            System.out.printf("%s: %d of %d records were committed while being processed%n", protocol, premature, RECORDS);
            return premature;
        }
    }

    static long committedOffset(Admin admin, String topic) throws Exception {
        var offsets = admin.listConsumerGroupOffsets(topic).partitionsToOffsetAndMetadata().get();
        var committed = offsets.get(new TopicPartition(topic, 0));
        return committed == null ? 0 : committed.offset();
    }
}
