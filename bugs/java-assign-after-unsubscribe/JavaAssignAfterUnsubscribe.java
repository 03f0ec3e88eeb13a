// With group.protocol=consumer, subscribe() and unsubscribe() without a poll between them make the next
// poll join the group, although the consumer now has a manual assignment. The controls use the classic
// protocol, or omit both calls.
//
// Usage: java -cp "$KAFKA_LIBS/*" JavaAssignAfterUnsubscribe.java BOOTSTRAP

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class JavaAssignAfterUnsubscribe {
    private static final int RECORDS = 50;

    public static void main(String[] args) throws Exception {
        run(args[0], "classic", true);
        run(args[0], "consumer", false);
        run(args[0], "consumer", true);
    }

    private static void run(String bootstrap, String protocol, boolean subscribes) throws Exception {
        String topic = "assign-" + UUID.randomUUID();
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", topic,
                "group.protocol", protocol, "auto.offset.reset", "earliest", "enable.auto.commit", false);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
             var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            // The broker creates the topic.
            producer.partitionsFor(topic);
            if (subscribes) {
                consumer.subscribe(List.of(topic));
                consumer.unsubscribe();
            }
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            int received = 0;
            String error = "none";
            for (int poll = 0; poll < 2 * RECORDS && received < RECORDS; poll++) {
                if (poll < RECORDS) {
                    producer.send(new ProducerRecord<>(topic, 0, null, "x")).get();
                    Thread.sleep(100);
                }
                try {
                    received += consumer.poll(Duration.ofMillis(200)).count();
                } catch (RuntimeException thrown) {
                    error = thrown.getMessage();
                }
            }
            System.out.printf("protocol: %s, subscribed: %b, received: %d of %d, error: %s%n",
                    protocol, subscribes, received, RECORDS, error);
        }
    }
}
