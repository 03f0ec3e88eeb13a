package orders;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;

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
    void ordersSurviveALeaderCrash(KafkaCluster kafka) throws InterruptedException {
        service.place("tea").join();
        String leader = kafka.leader("orders", 0);
        var stall = kafka.pause("followers");
        service.place("milk");
        Thread.sleep(600); // A pending fetch can still replicate the milk, but expires before the sugar.
        service.place("sugar").completeOnTimeout(null, 1, SECONDS).join();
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
