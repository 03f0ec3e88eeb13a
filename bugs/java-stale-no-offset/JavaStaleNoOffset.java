// With group.protocol=consumer and auto.offset.reset=none, a poll that times out leaves its offset lookup
// running. The next poll throws that lookup's NoOffsetForPartitionException, although a seek has set the
// position in between. An application that handles the exception with a reset repeats or skips records.
// The controls use the classic protocol, or omit the first poll.
//
// Usage: java -cp "$KAFKA_LIBS/*" JavaStaleNoOffset.java BOOTSTRAP

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.NoOffsetForPartitionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaStaleNoOffset {
    private static final int TARGET = 5;

    public static void main(String[] args) throws Exception {
        run(args[0], "classic", true);
        run(args[0], "consumer", false);
        run(args[0], "consumer", true);
    }

    private static void run(String bootstrap, String protocol, boolean pollsFirst) throws Exception {
        String topic = "no-offset-" + UUID.randomUUID();
        TopicPartition partition = new TopicPartition(topic, 0);
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic,
                "group.protocol", protocol, "auto.offset.reset", "none", "enable.auto.commit", false);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            // The broker creates the topic.
            for (int record = 0; record < 2 * TARGET; record++) {
                producer.send(new ProducerRecord<>(topic, 0, null, "x")).get();
            }
            consumer.assign(List.of(partition));
            // Finds the coordinator.
            consumer.committed(Set.of(partition));
            try {
                if (pollsFirst) {
                    consumer.poll(Duration.ZERO);
                }
                consumer.position(partition);
            } catch (NoOffsetForPartitionException expected) {
                // The group has no offset yet, so this one is correct.
            }
            consumer.seek(partition, TARGET);
            long position = consumer.position(partition);
            String outcome;
            try {
                var records = consumer.poll(Duration.ofSeconds(10)).records(partition);
                outcome = records.isEmpty() ? "nothing" : "offset " + records.get(0).offset();
            } catch (NoOffsetForPartitionException stale) {
                outcome = stale.toString();
            }
            System.out.printf("protocol: %s, polled first: %b, position: %d, next poll: %s%n",
                    protocol, pollsFirst, position, outcome);
        }
    }
}
