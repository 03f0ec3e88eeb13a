"""Works off a queue at 10 ms for each input, and pauses its partitions while 400 inputs are waiting.

buggy: forgets the pause when its partitions are revoked. librdkafka keeps it, so they stay paused when they come back.
correct: resumes them first.
"""
import os
import time

from common import BUGGY, consumer_config, log, producer_config, stopping
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

FULL, STEP = 400, 25
consumer = Consumer(consumer_config())
producer = Producer(producer_config() | {"enable.idempotence": True})
waiting, paused = [], []


def on_revoke(_consumer, _partitions):
    if paused and not BUGGY:
        consumer.resume(paused)
    waiting.clear()
    paused.clear()


def process(batch):
    for message in batch:
        time.sleep(0.01)
        producer.produce("output", message.value(), message.key(), on_delivery=lambda error, _: error and os._exit(1))
    producer.flush()
    ends = {message.partition(): message.offset() + 1 for message in batch}
    try:
        consumer.commit(offsets=[TopicPartition("input", *end) for end in ends.items()], asynchronous=False)
    except KafkaException as error:
        log("commit failed:", error)


consumer.subscribe(["input"], on_revoke=on_revoke)
while not stopping.is_set():
    # One at a time, so that no input from before a rebalance is added after on_revoke.
    message = consumer.poll(0 if waiting else 0.2)
    if message and not message.error():
        waiting.append(message)
        if len(waiting) < FULL:
            continue
    if len(waiting) >= FULL and not paused:
        paused.extend(consumer.assignment())
        consumer.pause(paused)
    elif paused and len(waiting) <= STEP:
        consumer.resume(paused)
        paused.clear()
    if waiting:
        process(waiting[:STEP])
        del waiting[:STEP]
consumer.close()
