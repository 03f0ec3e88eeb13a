// A small mirror for the clusters of mirrormaker.yml. Its argument selects a defect:
//   none          It commits what the backup has acknowledged, and warns of a gap.
//   silent-gap    It does not warn of a gap.
//   lag-only      It does not either, but warns if it is far behind when it starts.
//   early-commit  It commits every 30 s, whether or not the backup has the records.

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public class SimpleMirror {
    static final Map<String, Object> BACKUP = Map.of("bootstrap.servers", "backup:19092");

    public static void main(String[] args) throws Exception {
        boolean commitsEarly = args[0].equals("early-commit");
        boolean reportsGaps = args[0].equals("none");
        Map<String, Object> primary = Map.of(
                "bootstrap.servers", "primary:19092",
                "group.id", "simple-mirror",
                "auto.offset.reset", "earliest",
                "enable.auto.commit", commitsEarly,
                "auto.commit.interval.ms", 30_000);
        var consumer = new KafkaConsumer<>(primary, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        var backup = new HashMap<>(BACKUP);
        if (commitsEarly) {
            // By default, a producer forgets its metadata when every broker is down (KIP-899). Its next send
            // then blocks, so the loop would not get to the poll that commits.
            backup.put("metadata.recovery.strategy", "none");
        }
        var producer = new KafkaProducer<>(backup, new ByteArraySerializer(), new ByteArraySerializer());
        consumer.assign(createTopics(consumer));
        var committed = new HashMap<>(consumer.committed(consumer.assignment()));
        if (args[0].equals("lag-only")) {
            consumer.endOffsets(consumer.assignment()).forEach((partition, end) -> {
                var position = committed.get(partition);
                if (position != null && end - position.offset() > 900) {
                    System.out.println("WARN " + partition + " has lost ground at " + position.offset());
                }
            });
        }
        while (true) {
            var sends = new ArrayList<Future<?>>();
            for (var record : consumer.poll(Duration.ofMillis(100))) {
                var partition = new TopicPartition(record.topic(), record.partition());
                var expected = committed.remove(partition);
                if (reportsGaps && expected != null && expected.offset() < record.offset()) {
                    System.out.println("WARN " + partition + " now begins at " + record.offset());
                }
                sends.add(producer.send(
                        new ProducerRecord<>(record.topic(), record.partition(), record.key(), record.value())));
            }
            if (!commitsEarly) {
                for (var send : sends) {
                    send.get();
                }
                consumer.commitSync();
            }
        }
    }

    /** Creates the primary's topics in the backup, and returns their partitions. */
    static List<TopicPartition> createTopics(KafkaConsumer<?, ?> consumer) throws Exception {
        var partitions = new ArrayList<TopicPartition>();
        try (var admin = Admin.create(BACKUP)) {
            var existing = admin.listTopics().names().get();
            for (var topic : consumer.listTopics().entrySet()) {
                String name = topic.getKey();
                if (name.startsWith("__")) {
                    continue;
                }
                System.out.println("INFO copying " + name);
                if (!existing.contains(name)) {
                    admin.createTopics(List.of(new NewTopic(name, topic.getValue().size(), (short) 1))).all().get();
                }
                topic.getValue().forEach(it -> partitions.add(new TopicPartition(name, it.partition())));
            }
        }
        return partitions;
    }
}
