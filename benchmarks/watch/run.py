#!/usr/bin/env python3
"""Measures what `plimsoll watch` costs three Kafka brokers that have 10,000 partitions.

Usage: benchmarks/watch/run.py KAFKA_LIBS BINARY...

KAFKA_LIBS is a directory with the jars of Kafka 4, such as the one in plimsoll's cache. Each binary watches the same
cluster in turn, so that two builds can be compared. It needs Java 17, confluent-kafka and `ss`.
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaException, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from record import record

BROKERS = [1, 2, 3]
TOPICS = [f"topic-{number}" for number in range(1000)]
PARTITIONS = 10
GROUPS = 100
COMMIT_ATTEMPTS = 120
BOOTSTRAP = "127.0.0.1:29101"
WARM_UP_S = 20
# It is a whole number of polls, and long enough for the settings of every topic to be read.
MEASURED_S = 70
ROUNDS = 2


def start_broker(libs, directory, number):
    settings = {
        "node.id": number,
        "process.roles": "broker,controller",
        "listeners": f"PLAINTEXT://127.0.0.1:2910{number},CONTROLLER://127.0.0.1:2920{number}",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.voters": ",".join(f"{voter}@127.0.0.1:2920{voter}" for voter in BROKERS),
        "log.dirs": directory / f"data-{number}",
    }
    config = directory / f"{number}.properties"
    config.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
    java = ["java", "-Xmx1g", "-cp", f"{libs}/*"]
    subprocess.run([*java, "kafka.tools.StorageTool", "format", "-t", "A" * 21 + "w", "-c", config], check=True, capture_output=True)
    return subprocess.Popen([*java, "kafka.Kafka", config], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def create_topics_and_groups():
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP, "log_level": 0})
    while len(admin.list_topics(timeout=120).brokers) < len(BROKERS):
        time.sleep(1)
    # The controller limits the partitions of one request.
    for first in range(0, len(TOPICS), 100):
        topics = [NewTopic(name, PARTITIONS, 1) for name in TOPICS[first : first + 100]]
        for created in admin.create_topics(topics, request_timeout=300, operation_timeout=300).values():
            created.result()
    for number, topic in enumerate(TOPICS[-GROUPS:]):
        create_group(f"group-{number}", topic)


def create_group(name, topic):
    """The first commit fails until the brokers have created all their logs, and those of the offsets topic."""
    offsets = [TopicPartition(topic, index, 0) for index in range(PARTITIONS)]
    with contextlib.closing(Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": name, "log_level": 0})) as consumer:
        for _ in range(COMMIT_ATTEMPTS):
            with contextlib.suppress(KafkaException):
                consumer.commit(offsets=offsets, asynchronous=False)
                return
            time.sleep(1)
    sys.exit(f"{name} could not commit its offsets")


def cpu_seconds(brokers):
    ticks = 0
    for broker in brokers:
        fields = Path(f"/proc/{broker.pid}/stat").read_text().rsplit(")", 1)[1].split()
        ticks += int(fields[11]) + int(fields[12])
    return ticks / os.sysconf("SC_CLK_TCK")


def client_bytes(brokers):
    """Returns the bytes that the open connections of clients have carried. Those between brokers are left out."""
    ports = " or ".join(f"dport = :2910{number}" for number in BROKERS)
    sockets = subprocess.check_output(["ss", "-tinpHO", ports], text=True).splitlines()
    of_clients = [line for line in sockets if not any(f"pid={broker.pid}," in line for broker in brokers)]
    return sum(int(count) for line in of_clients for count in re.findall(r"bytes_(?:sent|received):(\d+)", line))


def measure(name, brokers):
    time.sleep(WARM_UP_S)
    cpu, traffic = cpu_seconds(brokers), client_bytes(brokers)
    time.sleep(MEASURED_S)
    broker_seconds = MEASURED_S * len(brokers)
    cpu_percent = 100 * (cpu_seconds(brokers) - cpu) / broker_seconds
    kb_per_s = (client_bytes(brokers) - traffic) / 1000 / broker_seconds
    print(f"{name}: {kb_per_s:.0f} KB/s and {cpu_percent:.1f}% of a core for each broker", flush=True)
    record("watch", watcher=name, kb_per_s=kb_per_s, cpu_percent=cpu_percent)


def watch(binary, brokers, directory):
    with subprocess.Popen([binary, "watch", "--bootstrap-server", BOOTSTRAP, "--out", directory / "results"]) as process:
        try:
            measure(Path(binary).name, brokers)
            if process.poll() is not None:
                sys.exit("the watch ended early, so these figures are wrong")
        finally:
            process.send_signal(signal.SIGINT)


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    with contextlib.ExitStack() as cleanup:
        directory = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        brokers = []
        for number in BROKERS:
            brokers.append(cleanup.enter_context(start_broker(sys.argv[1], directory, number)))
            cleanup.callback(brokers[-1].kill)
        create_topics_and_groups()
        for binary in sys.argv[2:] * ROUNDS:
            watch(binary, brokers, directory)
        measure("none", brokers)


if __name__ == "__main__":
    main()
