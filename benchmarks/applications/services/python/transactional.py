"""Copies its input in transactions of about a second, which include its offsets.

buggy, with BUG=unfenced: sends the group metadata that it got before it joined, which has no generation. An instance
that was frozen can then commit inputs that another one has processed meanwhile.
buggy, with BUG=open: leaves its transaction open when its partitions are revoked, and commits it in the next generation.
correct: sends the current metadata, and aborts when its partitions are revoked.
"""
import os
import time

from common import BUGGY, consumer_config, log, producer_config, stopping
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

BUG = os.environ.get("BUG", "unfenced") if BUGGY else None

consumer = Consumer(consumer_config())
producer = Producer(producer_config() | {"transactional.id": f"copy-{os.environ['PLIMSOLL_INSTANCE']}"})
producer.init_transactions()
first_metadata = consumer.consumer_group_metadata()
# The offset after the last input of each partition in the open transaction.
ends = {}


def on_revoke(_consumer, _partitions):
    # All partitions are revoked, and are then read from their committed offsets.
    if ends and BUG != "open":
        producer.abort_transaction()
        ends.clear()


def commit():
    offsets = [TopicPartition("input", partition, end) for partition, end in ends.items()]
    metadata = first_metadata if BUG == "unfenced" else consumer.consumer_group_metadata()
    producer.send_offsets_to_transaction(offsets, metadata)
    producer.commit_transaction()
    ends.clear()


consumer.subscribe(["input"], on_revoke=on_revoke)
try:
    while not stopping.is_set():
        # One record at a time, so that none is held while the callback runs.
        message = consumer.poll(0.1)
        if message and not message.error():
            if not ends:
                producer.begin_transaction()
                due = time.monotonic() + 1
            producer.produce("output", message.value(), message.key())
            ends[message.partition()] = message.offset() + 1
        if ends and time.monotonic() >= due:
            commit()
    if ends:
        commit()
    consumer.close()
except KafkaException as error:
    # The next process aborts the transaction, and starts at the committed offsets.
    log("exiting:", error)
    os._exit(1)
