"""A seek to the end takes effect after a later seek has replaced it, so the consumer skips records.

The library drops the outdated ListOffsets response, but repeats the lookup 500 ms later, and moves there.
The control lets the first lookup finish.

Usage: librdkafka-stale-seek.py [BOOTSTRAP]. Without an address, it uses librdkafka's mock cluster.
"""
import sys
import time

from confluent_kafka import OFFSET_END, Consumer, Producer, TopicPartition, libversion

producer = Producer({"bootstrap.servers": sys.argv[1]} if sys.argv[1:] else {"test.mock.num.brokers": 1})
broker = next(iter(producer.list_topics(timeout=10).brokers.values()))
consumer = Consumer({"bootstrap.servers": f"{broker.host}:{broker.port}", "group.id": "g", "enable.auto.commit": False})


def produce(count):
    for _ in range(count):
        producer.produce("t", "x", partition=0)
    producer.flush()


def first_jump(gap_s):
    for _ in range(5):
        consumer.seek(TopicPartition("t", 0, OFFSET_END))
        time.sleep(gap_s)
        consumer.seek(TopicPartition("t", 0, 0))
        expected, deadline = 0, time.monotonic() + 1.5
        while time.monotonic() < deadline:
            produce(1)
            for message in consumer.consume(10_000, 0.01):
                if message.offset() != expected:
                    return f"expected offset {expected}, but got {message.offset()}"
                expected += 1
    return "no record was skipped"


produce(10)
consumer.assign([TopicPartition("t", 0, 0)])
consumer.poll(10)
for gap_s in (2, 0):
    print(f"librdkafka {libversion()[0]}, {gap_s} s between the seeks: {first_jump(gap_s)}")
consumer.close()
