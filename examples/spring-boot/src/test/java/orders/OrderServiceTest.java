package orders;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import plimsoll.junit.KafkaCluster;
import plimsoll.junit.PlimsollTest;

@SpringBootTest
@PlimsollTest
class OrderServiceTest {
    @Autowired OrderService service;

    @DynamicPropertySource
    static void connect(DynamicPropertyRegistry registry) {
        registry.add("spring.kafka.bootstrap-servers", KafkaCluster.of(OrderServiceTest.class)::bootstrapServers);
    }

    @Test
    void ordersSurviveAnIsolatedLeader(KafkaCluster kafka) {
        kafka.skipUnlessAvailable("partition"); // Most containers forbid it.
        service.place("tea").join();
        String leader = kafka.leader("orders", 0);
        CompletableFuture<?> confirmation;
        try (var fault = kafka.isolate(leader)) {
            confirmation = service.place("milk");
            kafka.waitForFailover(leader);
        }
        confirmation.join();
        kafka.assertNoLoss();
    }

    @Test
    void aLostResponseDoesNotDuplicateAnOrder(KafkaCluster kafka) {
        try (var fault = kafka.dropResponse("Produce")) {
            service.place("tea").join();
        }
        assertEquals(0, kafka.assertNoLoss().duplicated());
    }
}
