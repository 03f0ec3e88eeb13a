"""A correct copier whose broker address is built in."""
import os

from confluent_kafka import Consumer, Producer

cluster = {"bootstrap.servers": "localhost:9092"}
consumer = Consumer(cluster | {"group.id": "copy", "auto.offset.reset": "earliest", "enable.auto.commit": False})
producer = Producer(cluster | {"enable.idempotence": True})
consumer.subscribe(["input"])
while True:
    batch = [m for m in consumer.consume(200, 0.2) if not m.error()]
    for m in batch:
        producer.produce("output", m.value(), m.key(), on_delivery=lambda error, _: error and os._exit(1))
    producer.flush()
    if batch:
        consumer.commit(asynchronous=False)
