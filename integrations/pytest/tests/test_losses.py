"""The loss report agrees with what a real client sees. These tests also run with ``--kafka system=kafka``."""

import contextlib
import threading
import time

import pytest
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from plimsoll import LostRecord, PlimsollError, PlimsollWarning


class Writer:
    def __init__(self, kafka, **settings):
        settings = {name.replace("_", "."): value for name, value in settings.items()}
        self.producer = Producer({"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0, **settings})
        self.acknowledged = {}

    def write(self, values, topic="orders", **fields):
        def confirm(error, message):
            if error is None:
                self.acknowledged[message.value()] = LostRecord(topic, message.partition(), message.offset())

        for value in values:
            self.producer.produce(topic, str(value), on_delivery=confirm, **fields)
        assert self.producer.flush(120) == 0


def read(kafka, partition):
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "reader", "enable.partition.eof": True})
    consumer.assign([TopicPartition("orders", partition, 0)])
    values = []
    while not (message := consumer.poll(120)).error():
        values.append(message.value())
    assert message.error().code() == KafkaError._PARTITION_EOF
    consumer.close()
    return values


def lose(kafka, writer, values, **fields):
    leader = kafka.leader("orders", 0)
    with kafka.isolate(leader):
        writer.write(values, partition=0, **fields)
        kafka.wait_for_failover(leader)


def test_exactly_the_records_that_a_consumer_misses_are_reported(kafka):
    kafka.create_topic("orders", partitions=3)
    writer = Writer(kafka, acks=1, compression_type="lz4")
    for partition in range(3):
        writer.write(range(100 * partition, 100 * partition + 100), partition=partition)
    lose(kafka, writer, range(300, 350))
    writer.write(range(350, 370), partition=0)
    with pytest.raises(AssertionError, match="(?s)LOSS, PERMITTED.*With acks=1"):
        kafka.assert_no_loss()
    present = {value for partition in range(3) for value in read(kafka, partition)}
    missing = sorted(record for value, record in writer.acknowledged.items() if value not in present)
    assert missing
    assert sorted(kafka.reports[0].lost) == missing
    assert kafka.reports[0].acknowledged == len(writer.acknowledged)
    with pytest.raises(AssertionError):
        kafka.assert_no_loss()


def test_equal_records_do_not_hide_a_loss(kafka):
    writer = Writer(kafka, acks=1)
    kafka.create_topic("orders")
    now_ms = int(1000 * time.time())
    writer.write(["same"], timestamp=now_ms)
    lose(kafka, writer, ["same"] * 5, timestamp=now_ms)
    writer.write(["same"] * 9, timestamp=now_ms)
    assert len(kafka.check().lost) == 15 - len(read(kafka, 0)) > 0


def test_records_that_a_broker_rewrites_are_recognized_and_not_stored(kafka):
    kafka.create_topic("orders", config={"message.timestamp.type": "LogAppendTime", "compression.type": "gzip"})
    writer = Writer(kafka, enable_idempotence=True, compression_type="snappy")
    with kafka.drop_response("Produce"):
        writer.write(["top-secret"] * 3000, key="k", headers={"trace": None})
    writer.write(["top-secret"], topic="created-on-demand")
    report = kafka.assert_no_loss()
    assert (report.acknowledged, report.duplicated) == (3001, 0)
    assert not any(b"top-secret" in it.read_bytes() for it in report.path.parent.rglob("*") if it.is_file())


def test_a_later_check_covers_the_earlier_records(kafka):
    kafka.create_topic("orders")
    Writer(kafka).write(range(10))
    kafka.assert_no_loss()
    kafka.kill(kafka.leader("orders"))
    assert kafka.assert_no_loss().acknowledged == 10


def test_a_check_of_nothing_does_not_pass(kafka):
    with pytest.raises(PlimsollError, match="[Nn]o client sent a record"):
        kafka.assert_no_loss()
    Writer(kafka, acks=0).write([1])
    with pytest.raises(PlimsollError):
        kafka.assert_no_loss()


def test_a_deleted_topic_is_not_a_loss(kafka):
    kafka.create_topic("orders")
    Writer(kafka).write([1])
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    admin.delete_topics(["orders"])["orders"].result()
    for check in (kafka.assert_no_loss, kafka.check):
        with pytest.raises(PlimsollError, match="deleted orders"):
            check()
    assert kafka.reports[0].acknowledged == 0
    kafka.create_topic("orders")
    Writer(kafka).write([2, 3])
    assert kafka.assert_no_loss().acknowledged == 2


def test_a_deletion_that_fails_changes_nothing(kafka):
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    with pytest.raises(KafkaException):
        admin.delete_topics(["orders"])["orders"].result()
    kafka.create_topic("orders")
    Writer(kafka).write([1])
    assert "deleted" not in kafka.assert_no_loss().summary


@pytest.mark.kafka(system="builtin", bug="ack-all-on-local-append")
def test_a_broker_that_loses_acks_all_is_invalid_beside_a_weaker_producer(kafka):
    kafka.create_topic("orders")
    Writer(kafka, acks=1).write([0])
    writer = Writer(kafka, acks="all")
    writer.write([1])
    lose(kafka, writer, [2])
    assert [kafka.check().verdict for _ in range(2)] == ["invalid", "invalid"]


@pytest.mark.kafka(system="builtin", enable_faults="power")
def test_a_power_loss_after_a_check_is_found_by_the_next(kafka):
    kafka.create_topic("orders")
    Writer(kafka).write(range(10))
    kafka.assert_no_loss()
    kafka.inject("power", target="all")
    report = kafka.check()
    assert (report.verdict, len(report.lost)) == ("valid", 10), report.summary
    assert report.result == "loss-permitted"


@pytest.mark.kafka(system="builtin", enable_faults="power", bug="ack-before-fsync")
def test_a_weak_topic_does_not_permit_a_loss_in_the_checked_one(kafka):
    kafka.create_topic("orders", config={"flush.messages": 1})
    kafka.create_topic("scratch")
    for topic in ["orders", "scratch"]:
        Writer(kafka).write(range(10), topic=topic)
    kafka.inject("power", target="all")
    assert kafka.check("orders").verdict == "invalid"
    with pytest.raises(PlimsollError, match=r"^(?!.*Check its name)"):
        kafka.check("scratch")
    Writer(kafka).write([10], topic="scratch")
    assert [kafka.check(it).verdict for it in ["scratch", "orders"]] == ["valid", "invalid"]


def test_a_mistaken_target_does_not_go_unnoticed(kafka):
    with pytest.raises(PlimsollError, match="n1"):
        kafka.kill(None)
    kafka.leader("order")
    Writer(kafka).write([1])
    with pytest.warns(match="order-0"):
        assert "Repeat" not in kafka.check().summary


@contextlib.contextmanager
def writing(writer, **fields):
    done = threading.Event()

    def write():
        while not done.wait(0.005):
            # The library refuses a partition once it has learned of the deletion.
            with contextlib.suppress(KafkaException):
                writer.write(["leftover"], **fields)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def test_a_leftover_producer_does_not_fail_the_next_test(kafka):
    kafka.create_topic("old", partitions=9)
    with writing(Writer(kafka, message_timeout_ms=3000), topic="old", partition=8):
        kafka.step(wait="acknowledged", count=5)
        kafka.reset(delete_topics=True)
    Writer(kafka).write([1])
    kafka.assert_no_loss()


@pytest.mark.kafka(system="builtin", faults="pause", fault_interval="1h")
def test_a_check_before_the_first_random_fault_is_inconclusive(kafka):
    Writer(kafka).write([1])
    with pytest.raises(PlimsollError, match="None of the random faults"):
        kafka.assert_no_loss()


@pytest.mark.kafka(system="builtin", faults="kill", fault_interval="2s")
def test_a_check_between_random_faults_is_conclusive(kafka):
    Writer(kafka).write([1])
    deadline = time.monotonic() + 120
    while len(kafka.isr("orders")) == 3:
        assert time.monotonic() < deadline
    assert kafka.assert_no_loss().timeline
    kafka.assert_no_loss()


@pytest.mark.kafka(system="builtin", enable_faults="power")
def test_a_loss_after_the_last_check_fails_the_test(kafka):
    Writer(kafka).write([1])
    kafka.assert_no_loss()
    with pytest.raises(AssertionError, match="no check covered"), kafka:
        kafka.inject("power", target="all")


@pytest.mark.kafka(system="builtin", enable_faults="power", bug="ack-before-fsync")
def test_a_violation_in_an_unchecked_topic_is_a_warning(kafka):
    for topic in ["orders", "audit"]:
        kafka.create_topic(topic, config={"flush.messages": 1})
        Writer(kafka).write(range(10), topic=topic)
    kafka.inject("power", target="all")
    with pytest.warns(PlimsollWarning, match="leaves out audit-0"):
        kafka.check("orders")


@pytest.mark.kafka(system="builtin", controllers=1)
def test_an_unclean_election_stays_permitted_after_it_is_switched_off(kafka):
    setting = "unclean.leader.election.enable"
    kafka.create_topic("orders", config={setting: True, "min.insync.replicas": 1})
    leader = kafka.leader("orders")
    kafka.inject("partition", target=leader, shape="isolate-one", plane="replication")
    Writer(kafka).write([1])
    kafka.step(wait="isr-shrinks", size=1)
    kafka.kill(leader)
    kafka.step(wait="leader-changes")
    kafka.heal()
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    topic = ConfigResource("topic", "orders")
    topic.add_incremental_config(ConfigEntry(setting, "false", incremental_operation=AlterConfigOpType.SET))
    admin.incremental_alter_configs([topic])[topic].result()
    report = kafka.check()
    assert (report.verdict, len(report.lost)) == ("valid", 1), report.summary
