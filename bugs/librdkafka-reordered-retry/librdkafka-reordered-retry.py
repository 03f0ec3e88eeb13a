"""Without idempotence, the next batch overtakes the retry of a rejected batch, even with max.in.flight=1.

While one request is in flight, librdkafka builds the next and queues it for the connection. The records of the rejected
request return to the partition's queue, which is behind that request. The control enables idempotence.

librdkafka does not guarantee this order. CONFIGURATION.md says that "retrying may cause reordering unless
`enable.idempotence` is set to true", although INTRODUCTION.md describes reordering only for max.in.flight > 1.
The closed issues #1092 and #2004 (0.11.5) have the same symptom.

Seen with librdkafka 2.3.0, 2.8.0 and 2.16.0.
Usage: librdkafka-reordered-retry.py. It uses librdkafka's mock cluster, and exits with 1 if the records are reordered.
"""
import ctypes
import sys
import time
from pathlib import Path

from confluent_kafka import Producer, libversion

PRODUCE = 0
NOT_LEADER_OR_FOLLOWER = 6

# The Python binding cannot inject errors, so this calls the library that it loaded.
library = ctypes.CDLL(next(word for word in Path("/proc/self/maps").read_text().split() if "/librdkafka" in word
                           and ".so" in word))
library.rd_kafka_new.restype = library.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
library.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
handle = ctypes.c_void_p(library.rd_kafka_new(0, None, None, ctypes.c_size_t(0)))
cluster = ctypes.c_void_p(library.rd_kafka_mock_cluster_new(handle, 1))


def stored_order(idempotent):
    producer = Producer({"bootstrap.servers": library.rd_kafka_mock_cluster_bootstraps(cluster).decode(),
                         "enable.idempotence": idempotent, "max.in.flight": 1, "linger.ms": 0})
    producer.produce("t", "connect", partition=0)
    producer.flush()
    # Broker 1 rejects one request after 500 ms.
    library.rd_kafka_mock_broker_push_request_error_rtts(cluster, 1, PRODUCE, ctypes.c_size_t(1),
                                                         NOT_LEADER_OR_FOLLOWER, 500)
    reports = []
    for value in ("first", "second"):
        producer.produce("t", value, partition=0, on_delivery=lambda _, record: reports.append(record))
        time.sleep(0.2)
    producer.flush()
    assert not any(record.error() for record in reports)
    order = [record.value().decode() for record in sorted(reports, key=lambda record: record.offset())]
    print(f"librdkafka {libversion()[0]}, idempotent: {idempotent}, stored: {order}")
    return order


assert stored_order(idempotent=True) == ["first", "second"]
sys.exit(stored_order(idempotent=False) != ["first", "second"])
