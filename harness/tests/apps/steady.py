"""Copies topic `input` to topic `output` at least once, and outlives a failed commit.

A scenario can therefore count on each instance to be running, unless a step has stopped it.
"""
import os

from confluent_kafka import Consumer, KafkaException, Producer

cluster = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({
    **cluster,
    "group.id": "copier",
    "enable.auto.commit": False,
    "auto.offset.reset": "earliest",
    "session.timeout.ms": 6000,
})
producer = Producer({**cluster, "enable.idempotence": True})

consumer.subscribe(["input"])
while True:
    records = [record for record in consumer.consume(200, 0.05) if not record.error()]
    if not records:
        continue
    for record in records:
        producer.produce("output", record.value(), record.key())
    producer.flush()
    try:
        consumer.commit(asynchronous=False)
    except KafkaException as error:
        print("the records may be copied again:", error, flush=True)
