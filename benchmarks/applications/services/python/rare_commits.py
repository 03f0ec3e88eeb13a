"""Copies `input` to `output`, and commits only when the next records arrive, so its lag never reaches 0.

Bug: it commits the records that have just arrived, and not those of the previous batch.
"""
import os
import time
from confluent_kafka import Consumer, Producer
from common import BUGGY, commit, consumer_config, log, producer_config, stopping

consumer = Consumer(consumer_config(enable_auto_offset_store=False))
producer = Producer(producer_config())
consumer.subscribe(["input"])

def on_delivery(error, _message):
    if error:
        log("send failed:", error)
        os._exit(1)

def store(batch):
    assigned = {partition.partition for partition in consumer.assignment()}
    for message in batch:
        if message.partition() in assigned:
            consumer.store_offsets(message)

while not stopping.is_set():
    batch = [m for m in consumer.consume(100, timeout=0.2) if not m.error()]
    if not batch:
        continue
    if BUGGY:
        store(batch)
    commit(consumer)
    time.sleep(0.05)
    for message in batch:
        producer.produce("output", message.value(), message.key(), on_delivery=on_delivery)
    producer.flush()
    store(batch)
consumer.close()
