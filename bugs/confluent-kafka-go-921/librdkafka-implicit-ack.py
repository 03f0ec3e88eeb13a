"""An idempotent producer reports a record as delivered although the broker rejected it, so the record is lost.

The producer's first batch for a partition gets NOT_LEADER_OR_FOLLOWER while its second is in flight. Kafka accepts any
first sequence number from a producer that it does not know, so it appends the second batch. librdkafka takes that as
proof that the first was appended too (rd_kafka_dr_implicit_ack), and never retries it.
One control has no fault. In the other, the broker knows the producer before the rejection.

confluent-kafka-go #921 reports this loss during a leader election. The fix for KAFKA-15591 covers only partitions that
have never held a record, so this script first writes one with another producer.

Seen with librdkafka 2.16.0 (confluent-kafka 2.16.2) on Kafka 4.4.0.
Usage: librdkafka-implicit-ack.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1 if a
record is lost.
"""
import sys

from produce_proxy import REJECT, ProduceProxy


def loses_record(title, faults, is_new_producer):
    print(title)
    proxy = ProduceProxy(sys.argv[1])
    producer = proxy.idempotent_producer()
    proxy.send(producer, "earlier")
    if is_new_producer:
        producer = proxy.idempotent_producer()
    proxy.faults = faults
    delivered = proxy.send(producer, "first", "second")
    stored = proxy.stored()
    print(f"  reported as delivered: {delivered}, stored: {stored}")
    return any(value not in stored for value in delivered)


assert not loses_record("Control: no fault", [], is_new_producer=True)
assert not loses_record("Control: a later batch of the producer is rejected", [REJECT], is_new_producer=False)
sys.exit(loses_record("The first batch of the producer is rejected", [REJECT], is_new_producer=True))
