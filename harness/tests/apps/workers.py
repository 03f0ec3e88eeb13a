"""Copies `input` to `output`. It finishes the newest record of each batch first, and commits it at once.

Usage: workers.py memory|journal
With `memory`, a crash loses the older records of the batch. With `journal`, a restart finds them in a file.
"""
import json
import os
import sys
from pathlib import Path

from confluent_kafka import Consumer, Producer

cluster = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**cluster, "group.id": "workers", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
producer = Producer({**cluster, "enable.idempotence": True})
journal = Path("journal.json")


def send(values):
    for value in values:
        producer.produce("output", value, on_delivery=lambda error, _: error and os._exit(1))
    producer.flush()


if journal.exists():
    send(json.loads(journal.read_text()))
consumer.subscribe(["input"])
while True:
    records = [record for record in consumer.consume(50, 0.2) if not record.error()]
    newest = {record.partition(): record for record in records}.values()
    older = [record.value().decode() for record in records if record not in newest]
    if sys.argv[1] == "journal":
        Path("journal.tmp").write_text(json.dumps(older))
        os.replace("journal.tmp", journal)
    send(record.value() for record in newest)
    if records:
        consumer.commit(asynchronous=False)
    send(older)
