"""A correct service that an audit cannot test with its default options.

With "validate", it rejects every input that is not a UUID. With "scramble", its outputs are random bytes.
"""

import os
import sys
import uuid

from confluent_kafka import Consumer, Producer

kafka = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**kafka, "group.id": "opaque", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
producer = Producer(kafka)
consumer.subscribe(["input"])
while True:
    records = [record for record in consumer.consume(100, 0.1) if not record.error()]
    for record in records:
        try:
            value = uuid.UUID(record.value().decode()).bytes if sys.argv[1] == "validate" else b"\0" + os.urandom(16)
        except ValueError:
            print("skipping an event id that is not a UUID:", record.value(), flush=True)
            continue
        producer.produce("output", value, record.key())
    if records:
        producer.flush()
        consumer.commit(asynchronous=False)
