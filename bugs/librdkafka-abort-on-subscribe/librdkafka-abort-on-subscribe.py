"""Two calls of subscribe() in a row abort a cooperative consumer, in rd_kafka_cgrp_modify_subscription.

It needs a consumer that has left its group with unsubscribe(). The first call makes it wait for the metadata of its
topics, which does not count as a rebalance yet. The second is therefore not postponed, and fails an assertion about the
state of the join. The control polls between the calls, which lets the join finish.

Seen with librdkafka 2.16.0.
Usage: librdkafka-abort-on-subscribe.py [BOOTSTRAP]. Without an address, it uses librdkafka's mock cluster.
It dies of SIGABRT if the bug shows.
"""
import sys
import uuid

from confluent_kafka import Consumer, Producer, libversion

producer = Producer({"bootstrap.servers": sys.argv[1]} if sys.argv[1:] else {"test.mock.num.brokers": 1})
broker = next(iter(producer.list_topics(timeout=10).brokers.values()))
for topic in ("first", "a", "b"):
    producer.produce(topic, "x")
producer.flush()

for polls in (True, False):
    consumer = Consumer({"bootstrap.servers": f"{broker.host}:{broker.port}", "group.id": str(uuid.uuid4()),
                         "auto.offset.reset": "earliest", "session.timeout.ms": 6000,
                         "partition.assignment.strategy": "cooperative-sticky"})
    consumer.subscribe(["first"])
    assert consumer.poll(30).value() == b"x"
    consumer.unsubscribe()
    consumer.poll(2)
    consumer.subscribe(["a"])
    if polls:
        assert consumer.poll(60).value() == b"x"
    consumer.subscribe(["a", "b"])
    consumer.poll(5)
    consumer.close()
    print(f"librdkafka {libversion()[0]}, poll between the calls: {polls}, closed", flush=True)
