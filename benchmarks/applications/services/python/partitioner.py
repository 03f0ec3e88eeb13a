"""Copies `input` to `output`, and chooses the partition of each output itself.

Bug: it deals the outputs to the partitions in turn, so those of one key have no order. With
BUG=hash it uses Python's hash(), which differs in every process, so a restart moves the keys.
"""
import itertools
import os
import zlib
from confluent_kafka import Consumer, Producer
from common import BUGGY, commit, consumer_config, producer_config, stopping

consumer = Consumer(consumer_config())
producer = Producer(producer_config() | {"enable.idempotence": True, "enable.gapless.guarantee": True})
partitions = len(producer.list_topics("output").topics["output"].partitions)
consumer.subscribe(["input"])
turns = itertools.count()

def partition_of(key):
    if not BUGGY:
        return zlib.crc32(key) % partitions
    if os.environ.get("BUG") == "hash":
        return hash(key) % partitions
    return next(turns) % partitions

def exit_on_error(error, _message):
    if error:
        os._exit(1)

while not stopping.is_set():
    batch = [m for m in consumer.consume(100, timeout=0.2) if not m.error()]
    if not batch:
        continue
    for message in batch:
        producer.produce("output", message.value(), message.key(), partition_of(message.key()), on_delivery=exit_on_error)
    producer.flush()
    commit(consumer)
consumer.close()
