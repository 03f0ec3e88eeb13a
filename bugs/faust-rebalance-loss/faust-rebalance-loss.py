"""Shows that Faust can skip records when it takes over a partition with no committed offset. Usage: SCRIPT BOOTSTRAP [--defaults]

Two workers copy a topic. One is killed, and input keeps arriving while the other takes over. The control does the same after
every partition has a committed offset. With --defaults, SETTINGS is not used: that is slower, and the loss depends on a race.
Exits with 1 if records were lost, and with 2 if the steps could not be completed.
"""
import subprocess
import sys
import tempfile
import time
import traceback
import uuid
from pathlib import Path

from confluent_kafka import Consumer, ConsumerGroupState, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

PARTITIONS = 2
RECORDS_PER_SECOND = 100
# The short timeout only saves time. The delay lets the first fetch after a rebalance return before Faust resumes.
SETTINGS = {"broker_session_timeout": 6, "stream_recovery_delay": 2}


def run_worker(bootstrap, name, *options):
    import faust

    settings = {} if "--defaults" in options else SETTINGS
    app = faust.App(name, broker=f"kafka://{bootstrap}", value_serializer="raw", **settings)
    output = app.topic(f"{name}-output")

    @app.agent(app.topic(f"{name}-input"))
    async def copy(stream):
        async for value in stream:
            await output.send(value=value)

    sys.argv[1:] = ["--quiet", "--loglevel", "error", "worker", "--without-web"]
    app.main()


def start_worker(name, directory):
    command = [sys.executable, Path(__file__).resolve(), "--worker", sys.argv[1], name, *sys.argv[2:]]
    return subprocess.Popen(command, cwd=directory, stdout=subprocess.DEVNULL)


def wait_until(what, condition, meanwhile=lambda: time.sleep(0.5)):
    deadline = time.monotonic() + 90
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"gave up waiting until {what}")
        meanwhile()


def is_stable(admin, name, members):
    if not any(group.group_id == name for group in admin.list_consumer_groups().result(30).valid):
        return False
    group = admin.describe_consumer_groups([name])[name].result(30)
    return group.state == ConsumerGroupState.STABLE and len(group.members) == members


def send_round(producer, name, acknowledged):
    """Sends to all partitions for half a second, and notes the partition and offset of each acknowledged value."""
    def note(error, record):
        if not error:
            acknowledged[record.value()] = record.partition(), record.offset()

    for number in range(RECORDS_PER_SECOND // 2):
        producer.produce(f"{name}-input", uuid.uuid4().hex, partition=number % PARTITIONS, on_delivery=note)
        time.sleep(1 / RECORDS_PER_SECOND)
    assert producer.flush(30) == 0


def all_committed(reader, name, acknowledged):
    committed = reader.committed([TopicPartition(f"{name}-input", partition) for partition in range(PARTITIONS)], 30)
    offsets = {entry.partition: entry.offset for entry in committed}
    return all(offset < offsets[partition] for partition, offset in acknowledged.values())


def read_output(reader, name):
    start = TopicPartition(f"{name}-output", 0, 0)
    end = reader.get_watermark_offsets(start, 30)[1]
    reader.assign([start])
    records = []
    wait_until("the output is read", lambda: len(records) >= end, lambda: records.extend(reader.consume(10_000, 1)))
    assert not any(record.error() for record in records)
    return {record.value() for record in records}


def kill_one_of_two(admin, producer, reader, name, commit_first):
    """Returns the acknowledged inputs, once the group has committed past all of them and the survivor has stopped normally."""
    acknowledged = {}
    with tempfile.TemporaryDirectory() as directory:
        survivor, victim = workers = [start_worker(name, directory) for _ in range(2)]
        try:
            wait_until("both workers have joined", lambda: is_stable(admin, name, 2))
            time.sleep(5)
            if commit_first:
                send_round(producer, name, acknowledged)
                wait_until("the first records are committed", lambda: all_committed(reader, name, acknowledged))
            victim.kill()
            wait_until("one worker is left", lambda: is_stable(admin, name, 1), lambda: send_round(producer, name, acknowledged))
            for _ in range(5):
                send_round(producer, name, acknowledged)
            wait_until("all records are committed", lambda: all_committed(reader, name, acknowledged))
            survivor.terminate()
            survivor.wait(60)
        finally:
            for worker in workers:
                worker.kill()
                worker.wait()
    return acknowledged


def find_lost(commit_first):
    cluster, name = {"bootstrap.servers": sys.argv[1]}, f"loss-{uuid.uuid4()}"
    admin, producer = AdminClient(cluster), Producer({**cluster, "linger.ms": 0})
    for created in admin.create_topics([NewTopic(f"{name}-input", PARTITIONS, 1), NewTopic(f"{name}-output", 1, 1)]).values():
        created.result(30)
    # The reader never joins the group and never commits.
    reader = Consumer({**cluster, "group.id": name, "enable.auto.commit": False})
    acknowledged = kill_one_of_two(admin, producer, reader, name, commit_first)
    outputs = read_output(reader, name)
    reader.close()
    lost = sorted(position for value, position in acknowledged.items() if value not in outputs)
    label = "control, with committed offsets" if commit_first else "without committed offsets"
    print(f"{label}: {len(acknowledged)} inputs acknowledged and committed past, {len(lost)} have no output")
    return lost


def print_ranges(lost):
    for partition in sorted({partition for partition, _ in lost}):
        offsets = [offset for other, offset in lost if other == partition]
        print(f"  partition {partition}: {len(offsets)} lost, from offset {offsets[0]} to {offsets[-1]}")


def main():
    any_lost = False
    for commit_first in (True, False):
        lost = find_lost(commit_first)
        print_ranges(lost)
        any_lost |= bool(lost)
    return int(any_lost)


if __name__ == "__main__":
    if len(sys.argv) > 1 and sys.argv[1] == "--worker":
        run_worker(*sys.argv[2:])
    else:
        try:
            sys.exit(main())
        except Exception:
            traceback.print_exc()
            sys.exit(2)
