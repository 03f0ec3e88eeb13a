"""Needs 50 ms for each input, and may go 20 s without a poll.

buggy: takes 500 inputs at once. With a backlog it leaves its group before it can commit them, and gets them again.
correct: takes 20.
"""
import os
import time

from common import BUGGY, commit, consumer_config, producer_config, stopping
from confluent_kafka import Consumer, Producer

consumer = Consumer(consumer_config(session_timeout_ms=10_000, max_poll_interval_ms=20_000))
producer = Producer(producer_config() | {"enable.idempotence": True})
consumer.subscribe(["input"])
while not stopping.is_set():
    batch = [m for m in consumer.consume(500 if BUGGY else 20, timeout=0.2) if not m.error()]
    for m in batch:
        time.sleep(0.05)
        producer.produce("output", m.value(), m.key(), on_delivery=lambda error, _: error and os._exit(1))
    producer.flush()
    if batch:
        commit(consumer)
consumer.close()
