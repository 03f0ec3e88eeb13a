"""Copies `input` to `output`, and waits for its sends only before each commit.

Bug: librdkafka's producer is not idempotent by default, and has many requests in flight. If a
broker rejects one and accepts the next, the retry lands behind later outputs of its key.
"""
import os
import time
from confluent_kafka import Consumer, Producer
from common import BUGGY, commit, consumer_config, producer_config, stopping

IN_ORDER = {"enable.idempotence": True, "enable.gapless.guarantee": True}

consumer = Consumer(consumer_config())
producer = Producer(producer_config() | ({} if BUGGY else IN_ORDER))
consumer.subscribe(["input"])

def exit_on_error(error, _message):
    if error:
        os._exit(1)

while not stopping.is_set():
    batch = [m for m in consumer.consume(200, timeout=0.2) if not m.error()]
    if not batch:
        continue
    for message in batch:
        time.sleep(0.002)  # The work, during which the earlier outputs are already on their way.
        producer.produce("output", message.value(), message.key(), on_delivery=exit_on_error)
        producer.poll(0)
    producer.flush()
    commit(consumer)
consumer.close()
