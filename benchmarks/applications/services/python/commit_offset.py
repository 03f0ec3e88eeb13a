"""Copies `input` to `output`, and commits explicit offsets after each batch.

Bug: it adds STEP to the offset of the last record instead of 1. With 0, each restart repeats a record.
With 2, it skips one.
"""
import os
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from common import BUGGY, consumer_config, log, producer_config, stopping

step = int(os.environ.get("STEP", "0")) if BUGGY else 1
consumer = Consumer(consumer_config())
producer = Producer(producer_config())
consumer.subscribe(["input"])

def on_delivery(error, _message):
    if error:
        log("send failed:", error)
        os._exit(1)

while not stopping.is_set():
    batch = [m for m in consumer.consume(100, timeout=0.2) if not m.error()]
    if not batch:
        continue
    for message in batch:
        producer.produce("output", message.value(), message.key(), on_delivery=on_delivery)
    producer.flush()
    last = {message.partition(): message.offset() for message in batch}
    try:
        consumer.commit(offsets=[TopicPartition("input", p, offset + step) for p, offset in last.items()], asynchronous=False)
    except KafkaException as error:
        log("commit failed:", error)
consumer.close()
