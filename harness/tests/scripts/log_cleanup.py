"""Writes to a topic with retention and to a compacted topic until a line arrives on stdin.

Then reads both, and counts the acknowledged records that should have been kept but are missing.
"""

import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

TIMEOUT_S = 120
KEYS = 20
# Limits the producer's queue while a partition has no leader.
MAX_QUEUED = 10_000
bootstrap = {"bootstrap.servers": sys.argv[1]}
SEGMENTS = {"segment.bytes": "20000", "min.insync.replicas": "2"}
TOPICS = {
    "removed": {"cleanup.policy": "delete", "retention.bytes": "100000", **SEGMENTS},
    "compacted": {"cleanup.policy": "compact", **SEGMENTS},
}
acknowledged = {topic: {} for topic in TOPICS}


def create():
    admin = AdminClient(bootstrap)
    new = [NewTopic(name, 1, 3, config=config) for name, config in TOPICS.items()]
    for future in admin.create_topics(new).values():
        future.result(TIMEOUT_S)


def write(stop):
    # A batch must fit into a segment.
    config = {"enable.idempotence": True, "linger.ms": 2, "batch.size": 5_000}
    producer = Producer({**bootstrap, **config})
    number = 0

    def delivered(error, message):
        if error is None:
            record = (message.key(), message.value())
            acknowledged[message.topic()][message.offset()] = record

    while not stop.is_set():
        number += 1
        value = f"{number} ".ljust(200, "x")
        for topic in TOPICS:
            producer.produce(topic, value, key=str(number % KEYS), on_delivery=delivered)
        producer.poll(0.0005)
        while len(producer) > MAX_QUEUED:
            producer.poll(0.1)
    assert producer.flush(TIMEOUT_S) == 0, "not delivered in time"


def read(topic):
    # Retention can overtake the reader, which must then continue at the new start of the log.
    config = {"group.id": "unused", "enable.auto.commit": False, "auto.offset.reset": "earliest"}
    reader = Consumer({**bootstrap, **config})
    partition = TopicPartition(topic, 0)
    low, high = reader.get_watermark_offsets(partition, timeout=TIMEOUT_S)
    reader.assign([TopicPartition(topic, 0, low)])
    found = {}
    end = time.time() + TIMEOUT_S
    while max(found, default=low - 1) < high - 1:
        assert time.time() < end, f"{topic}: read {len(found)} of {low} to {high}"
        message = reader.poll(1)
        if message is not None and not message.error():
            found[message.offset()] = (message.key(), message.value())
        elif message is not None:
            assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
    low, _ = reader.get_watermark_offsets(partition, timeout=TIMEOUT_S)
    reader.close()
    return low, found


def read_cleaned(topic, is_cleaned):
    """Waits for the cleanup, which a broker that has just restarted has not run yet."""
    end = time.time() + TIMEOUT_S
    while True:
        low, found = read(topic)
        if is_cleaned(low, found):
            return low, found
        assert time.time() < end, f"nothing was {topic}"


def lost_with_retention():
    low, found = read_cleaned("removed", lambda low, _: low > 0)
    acked = acknowledged["removed"].items()
    return sum(offset >= low and found.get(offset) != record for offset, record in acked)


def lost_with_compaction():
    _, found = read_cleaned("compacted", lambda _, found: len(found) < len(acknowledged["compacted"]))
    newest = {}
    for offset, (key, _) in sorted({**acknowledged["compacted"], **found}.items()):
        newest[key] = offset
    return sum(offset not in found for offset in newest.values())


create()
stop = threading.Event()
writer = threading.Thread(target=write, args=[stop])
writer.start()
print("writing", flush=True)
sys.stdin.readline()
stop.set()
writer.join()
sent = sum(len(records) for records in acknowledged.values())
lost = (lost_with_retention(), lost_with_compaction())
print(f"lost {lost[0]} and {lost[1]} of {sent}", flush=True)
