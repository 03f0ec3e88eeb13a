"""Copies `input` to `output`, but leaves a partition alone while its preferred leader is out of sync.

It still finishes one record there after a while, as a slow call from before the crash would.
"""
import os
import time

from confluent_kafka import Consumer, Producer, TopicPartition

LATE_SECONDS = 12

cluster = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**cluster, "group.id": "copier", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
producer = Producer({**cluster, "enable.idempotence": True})


def crash_on_error(error, _message):
    if error:
        os._exit(1)


consumer.subscribe(["input"])
waiting = []
late_at = {}
while True:
    waiting += [record for record in consumer.consume(200, 0.05) if not record.error()]
    partitions = producer.list_topics("input").topics["input"].partitions
    healthy = {number for number, it in partitions.items() if it.replicas[0] in it.isrs}
    records, left = [], []
    for record in waiting:
        if record.partition() in healthy:
            records.append(record)
        elif late_at.setdefault(record.partition(), time.monotonic() + LATE_SECONDS) < time.monotonic():
            late_at[record.partition()] = float("inf")
            records.append(record)
        else:
            left.append(record)
    waiting = left
    if not records:
        continue
    for record in records:
        producer.produce("output", record.value(), record.key(), on_delivery=crash_on_error)
    producer.flush()
    ends = {record.partition(): record.offset() + 1 for record in records}
    consumer.commit(offsets=[TopicPartition("input", *end) for end in ends.items()], asynchronous=False)
