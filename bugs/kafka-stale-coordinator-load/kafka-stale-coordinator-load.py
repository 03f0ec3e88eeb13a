"""A dead KIP-848 member never times out, and keeps its partitions, if two loads of its coordinator overlap.

A broker that is fenced during a load unloads that coordinator, and then loads a new one. When the first
load ends, it activates the new coordinator, which is still empty, so no member gets a session timer.
Many commits, read in one piece, make the loads slow. A restart can cause the same overlap.

Usage: kafka-stale-coordinator-load.py KAFKA_LIBS. It starts a controller and a broker from the jars in
that directory, and pauses the broker once as a control, and then twice.
"""
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

PARTITIONS, COMMITS, SESSION_S = 100, 14000, 12
CLUSTER = {"bootstrap.servers": "127.0.0.1:19092", "log_level": 0}
JAVA = ["java", "-Xmx1g", "-Dlog4j2.level=INFO", "-cp", f"{sys.argv[1]}/*"]
SETTINGS = f"""
controller.listener.names=CONTROLLER
controller.quorum.voters=1@127.0.0.1:19093
broker.session.timeout.ms=3000
broker.heartbeat.interval.ms=500
offsets.topic.replication.factor=1
offsets.topic.num.partitions=1
offsets.load.buffer.size=100000000
group.consumer.session.timeout.ms={SESSION_S}000
group.consumer.min.session.timeout.ms={SESSION_S}000
"""
MEMBER = f"""
from confluent_kafka import Consumer
member = Consumer({ {**CLUSTER, "group.id": "g", "group.protocol": "consumer"} })
member.subscribe(["t"])
while not member.assignment(): member.poll(0.1)
__import__("os")._exit(0)
"""
directory, nodes = Path(tempfile.mkdtemp()), []


def start(role, node_id, listener):
    config, log = directory / f"{role}.properties", open(directory / f"{role}.log", "w")
    own = f"process.roles={role}\nnode.id={node_id}\nlisteners={listener}\nlog.dirs={directory / role}"
    config.write_text(own + SETTINGS)
    storage = ["kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAg", "-c", config]
    subprocess.run(JAVA + storage, stdout=log, stderr=log, check=True)
    nodes.append(subprocess.Popen([*JAVA, "kafka.Kafka", config], stdout=log, stderr=log))
    return nodes[-1]


def after_line(role, text, action):
    """Calls `action`, and waits until a node logs `text` once more."""
    def count():
        return (directory / f"{role}.log").read_text().count(text)

    before, deadline = count(), time.monotonic() + 60
    action()
    while count() == before:
        assert time.monotonic() < deadline, f"the {role} did not log: {text}"
        time.sleep(0.05)


def fence(broker):
    after_line("controller", "because its session has timed out", lambda: broker.send_signal(signal.SIGSTOP))
    after_line("broker", "Scheduling loading of metadata from __consumer_offsets", lambda: broker.send_signal(signal.SIGCONT))
    # Lets the load read the log.
    time.sleep(0.2)


try:
    start("controller", 1, "CONTROLLER://127.0.0.1:19093")
    broker = start("broker", 2, "PLAINTEXT://127.0.0.1:19092")
    admin, filler = AdminClient(CLUSTER), Consumer({**CLUSTER, "group.id": "filler"})
    admin.create_topics([NewTopic("t", PARTITIONS, 1)], request_timeout=180)["t"].result()
    for offset in range(COMMITS):
        filler.commit(offsets=[TopicPartition("t", it, offset) for it in range(PARTITIONS)], asynchronous=False)
    filler.close()
    for pauses in (1, 2):
        subprocess.run([sys.executable, "-c", MEMBER], check=True, timeout=60)
        for _ in range(pauses):
            fence(broker)
        time.sleep(4 * SESSION_S)
        members = admin.describe_consumer_groups(["g"], request_timeout=60)["g"].result().members
        owned = sum(len(it.assignment.topic_partitions) for it in members)
        print(f"pauses: {pauses}, partitions of the dead member after four session timeouts: {owned}", flush=True)
finally:
    print(f"The logs are in {directory}.")
    for node in nodes:
        node.kill()
