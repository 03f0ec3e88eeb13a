"""A seek to the end delivers the whole partition again, if its ListOffsets request fails once.

UNKNOWN_TOPIC_OR_PARTITION is retriable: a broker returns it until it has learned of a partition. librdkafka does not
retry, and applies auto.offset.reset=earliest instead. A poll may also return the error. The control gets
NOT_LEADER_OR_FOLLOWER, which is retried.

Seen with librdkafka 2.16.0 (confluent-kafka 2.16.2) on Kafka 4.4.0.
Usage: librdkafka-failed-lookup.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1 if the
consumer receives old records.
"""
import struct
import sys
import time

from confluent_kafka import OFFSET_END, Consumer, KafkaError, TopicPartition
from produce_proxy import NOT_LEADER_OR_FOLLOWER, ProduceProxy

LIST_OFFSETS = 2
UNKNOWN_TOPIC_OR_PARTITION = 3
RECORDS = 10


class LookupProxy(ProduceProxy):
    next_error = None

    def _respond(self, request, forward):
        response = super()._respond(request, forward)
        api, version = struct.unpack_from(">hh", request)
        if api != LIST_OFFSETS or not self.next_error:
            return response
        assert version >= 6, f"ListOffsets v{version} is not supported"
        error, self.next_error = self.next_error, None
        error_at = len(response) - len(self._after_partition_index(response))
        return response[:error_at] + struct.pack(">h", error) + response[error_at + 2:]


def offsets_after_seek(error):
    """Seeks to the end from the middle of a partition, and returns the offsets that the consumer then receives."""
    proxy = LookupProxy(sys.argv[1])
    producer = proxy.idempotent_producer({"batch.num.messages": RECORDS, "linger.ms": 500})
    proxy.send(producer, *map(str, range(RECORDS)))
    consumer = Consumer({"bootstrap.servers": f"{proxy.host}:{proxy.port}", "group.id": proxy.topic, "log_level": 0,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.assign([TopicPartition(proxy.topic, 0, RECORDS // 2)])
    assert consumer.poll(30).offset() == RECORDS // 2

    proxy.next_error = error
    consumer.seek(TopicPartition(proxy.topic, 0, OFFSET_END))
    offsets, deadline = [], time.monotonic() + 5
    while time.monotonic() < deadline:
        record = consumer.poll(0.1)
        if record is not None and record.error():
            print(f"  poll returned: {record.error().str()}")
        elif record is not None:
            offsets.append(record.offset())
    consumer.close()
    print(f"{KafkaError(error).name()}: after a seek to the end, the consumer received the offsets {offsets}")
    return offsets


assert not offsets_after_seek(NOT_LEADER_OR_FOLLOWER)
sys.exit(bool(offsets_after_seek(UNKNOWN_TOPIC_OR_PARTITION)))
