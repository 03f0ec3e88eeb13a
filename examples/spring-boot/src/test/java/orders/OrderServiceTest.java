package orders;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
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
    void ordersSurviveALeaderCrash(KafkaCluster kafka) {
        service.place("tea").join();
        String leader = kafka.leader("orders", 0);
        var stall = kafka.pause("followers");
        // A pending fetch can still replicate the first order.
        for (String order : List.of("milk", "sugar")) {
            service.place(order).completeOnTimeout(null, 1, SECONDS).join();
        }
        try (var crash = kafka.kill(leader)) {
            stall.close();
            kafka.waitForFailover(leader);
        }
        service.place("lemon").join(); // It is confirmed after the earlier orders.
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
