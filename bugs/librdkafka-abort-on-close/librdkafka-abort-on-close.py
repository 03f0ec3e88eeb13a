"""close() aborts the process in rd_kafka_cgrp_destroy_final: "assert: !rkcg->rkcg_subscription".

A subscribe during a rebalance is postponed. close() does not cancel it, so it takes effect while the consumer closes.
The control polls before it closes, which lets the rebalance finish.

Seen with librdkafka 2.3.0, 2.10.0 and 2.16.0.
Usage: librdkafka-abort-on-close.py [BOOTSTRAP]. Without an address, it uses librdkafka's mock cluster.
It dies of SIGABRT if the bug shows.
"""
import sys
import uuid

from confluent_kafka import Consumer, Producer, libversion

producer = Producer({"bootstrap.servers": sys.argv[1]} if sys.argv[1:] else {"test.mock.num.brokers": 1})
broker = next(iter(producer.list_topics(timeout=10).brokers.values()))
producer.produce("t", "x")
producer.flush()

for polls in (True, False):
    consumer = Consumer({"bootstrap.servers": f"{broker.host}:{broker.port}", "group.id": str(uuid.uuid4()),
                         "auto.offset.reset": "earliest"})
    consumer.subscribe(["t"])
    assert consumer.poll(30).value() == b"x"
    consumer.unsubscribe()
    consumer.subscribe(["t"])
    if polls:
        consumer.poll(5)
    consumer.close()
    print(f"librdkafka {libversion()[0]}, poll before close: {polls}, closed", flush=True)
