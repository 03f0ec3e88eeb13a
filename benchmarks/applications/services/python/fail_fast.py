"""Copies `input` to `output`, and exits as soon as a send or a commit fails. Its supervisor starts it again.

Bug: it refuses to start if its lock file exists, and a crash leaves that file behind.
"""
import os
from confluent_kafka import Consumer, Producer
from common import BUGGY, consumer_config, log, producer_config, stopping

if BUGGY:
    lock = f"{os.environ['STATE']}.{os.environ['PLIMSOLL_INSTANCE']}.lock"
    open(lock, "x").close()

consumer = Consumer(consumer_config())
producer = Producer(producer_config() | {"message.timeout.ms": 3000})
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
    consumer.commit(asynchronous=False)
consumer.close()
if BUGGY:
    os.remove(lock)
