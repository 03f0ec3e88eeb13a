"""Copies `input` to `output`, and checks every send.

buggy: after a failed send it leaves out the commit, and expects to get the batch again. The next commit covers it.
correct: also seeks back to the start of the batch.
"""
from common import BUGGY, commit, consumer_config, log, producer_config, stopping
from confluent_kafka import Consumer, Producer, TopicPartition

consumer = Consumer(consumer_config())
producer = Producer(producer_config())
consumer.subscribe(["input"])
while not stopping.is_set():
    batch = [m for m in consumer.consume(100, timeout=0.2) if not m.error()]
    failures = []
    for m in batch:
        producer.produce("output", m.value(), m.key(), on_delivery=lambda error, _: error and failures.append(error))
    producer.flush()
    if failures:
        log("not committing:", failures[0])
        if not BUGGY:
            starts = {m.partition(): m.offset() for m in reversed(batch)}
            for partition, offset in starts.items():
                consumer.seek(TopicPartition("input", partition, offset))
    elif batch:
        commit(consumer)
consumer.close()
