"""Copies `input` to `output`, and calls the service `prices` for each record.

With `retry` it repeats a failed call, and with `swallow` it skips the record. `serve` is that service.
"""
import os
import socket
import sys

from confluent_kafka import Consumer, Producer

if sys.argv[1] == "serve":
    server = socket.create_server(("", 7000))
    while True:
        with server.accept()[0] as client:
            client.sendall(client.recv(1))


def has_price():
    try:
        with socket.create_connection((b"prices", 7000), 5) as prices:
            prices.sendall(b"?")
            return prices.recv(1) == b"?"
    except OSError:
        return False


cluster = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**cluster, "group.id": "copier", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
producer = Producer(cluster)
consumer.subscribe(["input"])
while True:
    records = [record for record in consumer.consume(200, 0.05) if not record.error()]
    for record in records:
        while not (is_priced := has_price()) and sys.argv[1] == "retry":
            pass
        if is_priced:
            producer.produce("output", record.value())
    producer.flush()
    if records:
        consumer.commit(asynchronous=False)
