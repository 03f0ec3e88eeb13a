"""Copies two topics to `output`, and sends one refund to a retry topic with a misleading name instead.

With `keep` the refund waits there. With `drop` a second group consumes it and does nothing.
"""
import os
import sys

from confluent_kafka import Consumer, Producer, TopicPartition

cluster = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
settings = {**cluster, "enable.auto.commit": False, "auto.offset.reset": "earliest"}
consumer, retrier = (Consumer({**settings, "group.id": group}) for group in ("shop", "retrier"))
producer = Producer(cluster)


def skip_retry(_error, record):
    if sys.argv[1] == "drop":
        retrier.commit(offsets=[TopicPartition(record.topic(), record.partition(), record.offset() + 1)], asynchronous=False)


consumer.subscribe(["orders", "refunds"])
while True:
    records = [record for record in consumer.consume(200, 0.05) if not record.error()]
    for record in records:
        if (record.topic(), record.partition(), record.offset()) == ("refunds", 0, 2):
            producer.produce("shop-dlt", record.value(), on_delivery=skip_retry)
        else:
            producer.produce("output", record.value())
    producer.flush()
    if records:
        consumer.commit(asynchronous=False)
