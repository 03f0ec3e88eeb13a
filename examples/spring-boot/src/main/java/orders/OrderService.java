package orders;

import java.util.concurrent.CompletableFuture;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.kafka.core.KafkaTemplate;

/** Publishes orders. In the profile {@code buggy}, it can lose or duplicate them. */
@SpringBootApplication
public class OrderService {
    private final KafkaTemplate<String, String> template;

    OrderService(KafkaTemplate<String, String> template) {
        this.template = template;
    }

    /** Returns a future that completes when the order is confirmed. */
    public CompletableFuture<?> place(String order) {
        return template.send("orders", order);
    }
}
