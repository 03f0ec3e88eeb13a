"""A producer or a consumer on librdkafka that runs until SIGTERM, and prints what happens to each record.

    steady_client.py produce TOPIC [SETTING=VALUE...]   prints `acked OFFSET` or `failed ERROR`
    steady_client.py consume TOPIC [SETTING=VALUE...]   prints `read OFFSET`

The settings are those of librdkafka. A producer also takes `pause`, the seconds between two records, and
`timestamps=seconds`.
"""

import signal
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer

stopped = threading.Event()


def produce(topic, settings):
    pause = float(settings.pop("pause", 0.1))
    units_per_second = 1 if settings.pop("timestamps", "") == "seconds" else 1000

    def report(error, message):
        print(f"failed {error.name()}" if error else f"acked {message.offset()}", flush=True)

    producer = Producer(settings)
    while not stopped.is_set():
        timestamp = int(time.time() * units_per_second)
        try:
            producer.produce(topic, b"value", timestamp=timestamp, on_delivery=report)
        except KafkaException as refusal:
            report(refusal.args[0], None)
        stopped.wait(pause)
        producer.poll(0)
    producer.flush(10)


def consume(topic, settings):
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    while not stopped.is_set():
        message = consumer.poll(0.2)
        if message is not None and not message.error():
            print(f"read {message.offset()}", flush=True)
    consumer.close()


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    role, topic, *pairs = sys.argv[1:]
    {"produce": produce, "consume": consume}[role](topic, dict(pair.split("=", 1) for pair in pairs))
