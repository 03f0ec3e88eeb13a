"""After TOPIC_AUTHORIZATION_FAILED, an idempotent producer reports a record as delivered that the broker drops.

The error makes librdkafka bump its epoch and forget the topic's partitions. A record that was waiting can still be sent
in the new epoch, with sequence number 0. When the partition returns, its sequence numbers start at 0 again in the same
epoch, so the broker takes the next record for a retry. librdkafka #3712 describes this loss for partitions that vanish
from the metadata. In the control, no record is waiting when the error arrives.

Seen with librdkafka 2.11.1 and 2.16.0 on Kafka 4.4.0. It is a race, so the script makes many attempts.
Usage: librdkafka-forgotten-sequence.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1 if
a record is lost.
"""
import random
import sys
import time

from confluent_kafka import KafkaException
from produce_proxy import PRODUCE, ProduceProxy

TOPIC_AUTHORIZATION_FAILED = 29
ATTEMPTS = 150


class DenyingProxy(ProduceProxy):
    denies = False

    def _respond(self, request, forward):
        if int.from_bytes(request[:2], "big") != PRODUCE:
            return super()._respond(request, forward)
        if not self.denies:
            return forward(request)
        self.denies = False
        time.sleep(0.01)
        return self._rejection(request, TOPIC_AUTHORIZATION_FAILED)


def loses_record(title, has_waiting_record, attempts):
    proxy, delivered = DenyingProxy(sys.argv[1]), []
    producer = proxy.idempotent_producer({"topic.metadata.refresh.interval.ms": 100})

    def on_delivery(error, record):
        if not error:
            delivered.append(record.value().decode())

    def send(value):
        """Returns False if the producer refuses the record, as it does until its next metadata refresh."""
        try:
            producer.produce(proxy.topic, value, partition=0, on_delivery=on_delivery)
        except KafkaException:
            return False
        return True

    for attempt in range(attempts):
        while not send(f"allowed {attempt}"):
            time.sleep(0.02)
        producer.flush(30)
        proxy.denies = True
        send(f"denied {attempt}")
        if has_waiting_record:
            time.sleep(random.uniform(0.005, 0.016))
            send(f"waiting {attempt}")
        producer.flush(30)
    lost = sorted(set(delivered) - set(proxy.stored()))
    print(f"{title}: {len(lost)} of {len(delivered)} delivered records are lost {lost[:3]}")
    return bool(lost)


assert not loses_record("Control, no record is waiting", False, 20)
sys.exit(loses_record("A record is waiting", True, ATTEMPTS))
