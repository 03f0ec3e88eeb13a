"""The retry of an asynchronous commit replaces a later commit, which moves the group's offset backward.

Automatic commits are retried in the same way. The only fault: a proxy answers the first commit with
COORDINATOR_LOAD_IN_PROGRESS. The control lets it pass. librdkafka #4238 describes the same rollback.

Seen with librdkafka 2.16.0 on Kafka 4.4.0. The proxy understands OffsetCommit v8 and v9.
Usage: librdkafka-reordered-commits.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1 if
the older offset wins.
"""
import struct
import sys
import time

from confluent_kafka import Consumer, TopicPartition
from produce_proxy import ProduceProxy

OFFSET_COMMIT = 8
COORDINATOR_LOAD_IN_PROGRESS = 14
OLDER, NEWER = 4, 8


class CommitProxy(ProduceProxy):
    rejects_commit = False

    def _respond(self, request, forward):
        (api,) = struct.unpack_from(">h", request)
        if api != OFFSET_COMMIT or not self.rejects_commit:
            return super()._respond(request, forward)
        self.rejects_commit = False
        # The correlation id, no tagged fields, and the throttle time.
        header = request[4:8] + struct.pack(">bi", 0, 0)
        topic = bytes([len(self.topic) + 1]) + self.topic.encode()
        partition = struct.pack(">ihb", 0, COORDINATOR_LOAD_IN_PROGRESS, 0)
        # Each array has one element, which the protocol encodes as 2.
        return header + b"\2" + topic + b"\2" + partition + b"\0\0"


def final_offset(has_fault):
    proxy, results = CommitProxy(sys.argv[1]), []
    consumer = Consumer({"bootstrap.servers": f"{proxy.host}:{proxy.port}", "group.id": proxy.topic, "log_level": 0,
                         "enable.auto.commit": False, "on_commit": lambda error, _: results.append(error)})
    partition = TopicPartition(proxy.topic, 0)
    # The consumer finds its coordinator.
    consumer.committed([partition], 30)
    proxy.rejects_commit = has_fault
    for offset in (OLDER, NEWER):
        consumer.commit(offsets=[TopicPartition(proxy.topic, 0, offset)], asynchronous=True)
    deadline = time.monotonic() + 30
    while len(results) < 2 and time.monotonic() < deadline:
        consumer.poll(0.05)
    assert results == [None, None], results
    (committed,) = consumer.committed([partition], 30)
    consumer.close()
    print(f"First commit rejected: {has_fault}. After commits of {OLDER} and {NEWER}, the group has {committed.offset}")
    return committed.offset


assert final_offset(False) == NEWER
sys.exit(final_offset(True) != NEWER)
