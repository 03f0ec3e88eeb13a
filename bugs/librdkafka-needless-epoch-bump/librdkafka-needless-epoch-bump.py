"""An idempotent producer writes a record twice, although no send fails or expires.

Three batches are in flight. The broker appends the first, but the connection closes before the response. On the next
connection, the first two get NOT_LEADER_OR_FOLLOWER, so the broker answers the third with OUT_OF_ORDER_SEQUENCE_NUMBER.
A retry of all three would be safe. librdkafka instead bumps its epoch and renumbers them, so the broker cannot tell
that it already has the first. Each control leaves out one of the two faults.

librdkafka #4953 reports duplicates after the same epoch bump, and pull request #4972 proposes to remove the bump.

Seen with librdkafka 2.16.0 (confluent-kafka 2.16.2) on Kafka 4.4.0.
Usage: librdkafka-needless-epoch-bump.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1
if a record is duplicated.
"""
import sys

from produce_proxy import LOSE_RESPONSE, REJECT, ProduceProxy

VALUES = ["first", "second", "third"]


def duplicates_record(title, faults):
    print(title)
    proxy = ProduceProxy(sys.argv[1])
    producer = proxy.idempotent_producer()
    proxy.send(producer, "earlier")
    proxy.faults = faults
    assert proxy.send(producer, *VALUES) == VALUES
    stored = proxy.stored()
    print(f"  stored: {stored}")
    return len(stored) > len(set(stored))


assert not duplicates_record("Control: a response is lost", [LOSE_RESPONSE])
assert not duplicates_record("Control: two batches are rejected", [REJECT, REJECT])
sys.exit(duplicates_record("A response is lost, and then two batches are rejected", [LOSE_RESPONSE, REJECT, REJECT]))
