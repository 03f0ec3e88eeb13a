"""Ships an order once both it and its payment have arrived. The half that comes first waits in memory.

buggy: commits all that it has read, so a restart or a rebalance loses the waiting halves.
correct: commits only so far that both halves of every unfinished order would be read again.
"""
import collections
import json
import os
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

from common import BUGGY, consumer_config, log, producer_config, stopping

TOPICS = ["orders", "payments"]
consumer = Consumer(consumer_config())
producer = Producer(producer_config() | {"enable.idempotence": True})
# Both topics have the same keys, so the halves of an order are in partitions with the same number.
halves = collections.defaultdict(dict)  # By partition and order, the offset in each topic.
positions = collections.defaultdict(dict)  # By partition, the next offset in each topic.


def forget(*_):
    halves.clear()
    positions.clear()


def safe_offsets(partition):
    """Returns the highest offsets that pass no waiting half, and that separate no two halves."""
    offsets, orders = dict(positions[partition]), halves[partition]
    is_open = lambda order: len(order) < len(TOPICS) or any(order[topic] >= offsets[topic] for topic in order)
    before = None
    while offsets != before:
        before = dict(offsets)
        for order in filter(is_open, orders.values()):
            offsets.update({topic: min(offset, offsets[topic]) for topic, offset in order.items()})
    halves[partition] = {number: order for number, order in orders.items() if is_open(order)}
    return offsets


def commit():
    producer.flush()
    offsets = positions if BUGGY else {partition: safe_offsets(partition) for partition in positions}
    partitions = [TopicPartition(topic, number, offset) for number in offsets for topic, offset in offsets[number].items()]
    try:
        if partitions:
            consumer.commit(offsets=partitions, asynchronous=False)
        return True
    except KafkaException as error:
        log("commit failed:", error)
        return False


consumer.subscribe(TOPICS, on_revoke=forget)
is_committed, due = True, 0
while not stopping.is_set():
    record = consumer.poll(0.05)
    if record is not None and not record.error():
        number = json.loads(record.value())["order"]
        order = halves[record.partition()].setdefault(number, {})
        order[record.topic()] = record.offset()
        positions[record.partition()][record.topic()] = record.offset() + 1
        is_committed = False
        if len(order) == len(TOPICS):
            producer.produce("output", json.dumps({"order": number}), on_delivery=lambda error, _: error and os._exit(1))
    if not is_committed and time.monotonic() > due:
        is_committed, due = commit(), time.monotonic() + 0.2
commit()
consumer.close()
