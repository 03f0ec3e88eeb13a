"""A check passes only for what it tested, and what Kafka does by design is not an error."""

import asyncio
import os
import time

import pytest
from aiokafka import AIOKafkaProducer
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient
from plimsoll import PlimsollError, PlimsollWarning


def send(kafka, topic, values, producer=None, key=None, **settings):
    """Sends the values, waits for the results and returns the errors."""
    producer = producer or new_producer(kafka, **settings)
    errors = []
    for value in values:
        producer.produce(topic, value, key, on_delivery=lambda error, _: error and errors.append(error))
    producer.flush(30)
    return errors


def new_producer(kafka, **settings):
    settings = {name.replace("_", "."): value for name, value in settings.items()}
    return Producer({"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0, **settings})


def delete_topic(kafka, topic):
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    admin.delete_topics([topic])[topic].result()


def first_offset(kafka, topic):
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, "group.id": "reader", "auto.offset.reset": "earliest"})
    consumer.assign([TopicPartition(topic, 0, 0)])
    offset = consumer.poll(60).offset()
    consumer.close()
    return offset


def wait_for_replication(kafka, topic):
    """Waits until the followers have the first record. A consumer cannot read it earlier."""
    assert first_offset(kafka, topic) == 0


def test_missing_acks0_records_fail_even_if_another_record_was_acknowledged(kafka):
    send(kafka, "input", [b"seed"])
    leader = kafka.leader("orders", 0)
    service = new_producer(kafka, acks=0)
    send(kafka, "orders", [b"first"], service)
    with kafka.isolate(leader):
        send(kafka, "orders", [b"%d" % i for i in range(50)], service)
        kafka.wait_for_failover(leader)
    with pytest.raises(AssertionError, match="acks=0 went missing"):
        kafka.assert_no_loss()


def test_acks0_records_that_arrive_are_not_missing(kafka):
    send(kafka, "orders", [b"seed"])
    send(kafka, "orders", [b"%d" % i for i in range(50)], acks=0)
    assert kafka.assert_no_loss().missing == 0


def test_a_blocked_event_loop_does_not_pass_in_silence(kafka):
    """The producer has acks=1, but cannot send while wait_for_failover blocks its loop."""

    async def scenario():
        leader = kafka.leader("orders", 0)
        async with AIOKafkaProducer(bootstrap_servers=kafka.bootstrap_servers) as producer:
            await producer.send_and_wait("orders", b"tea")
            wait_for_replication(kafka, "orders")
            with kafka.isolate(leader):
                await producer.send("orders", b"milk")
                kafka.wait_for_failover(leader)
            await producer.flush()

    asyncio.run(scenario())
    for _ in range(2):
        with pytest.raises(PlimsollError, match="kafka.aio"):
            kafka.assert_no_loss()
    assert kafka.reports[0].timeline[0].endswith("Produce requests: 0")


def test_a_write_to_another_broker_does_not_test_an_isolated_leader(kafka):
    kafka.create_topic("orders", partitions=2)
    service = new_producer(kafka, acks=1)
    with kafka.isolate(kafka.leader("orders", 0)):
        service.produce("orders", b"tea", partition=1)
        service.flush(30)
    with pytest.warns(match="orders-0"), pytest.raises(PlimsollError, match=r"other\s+brokers"):
        kafka.assert_no_loss()


def test_a_fault_with_nothing_at_stake_is_inconclusive(kafka):
    kafka.create_topic("orders")
    kafka.kill("n1").heal()
    send(kafka, "orders", [b"tea"])
    with pytest.raises(PlimsollError, match=r"kill\s+of\s+n1\s+met\s+no\s+request"):
        kafka.assert_no_loss()
    kafka.pause("followers").heal()
    with pytest.raises(PlimsollError, match=r"met\s+no\s+request"):
        kafka.assert_no_loss()


def test_a_producer_that_looks_for_a_dead_leader_meets_the_fault(kafka):
    kafka.create_topic("orders", replication_factor=1, config={"min.insync.replicas": 1})
    with kafka.kill(kafka.leader("orders")):
        service = new_producer(kafka)
        service.list_topics(timeout=60)
    send(kafka, "orders", [b"tea"], service)
    assert kafka.assert_no_loss().timeline[0].endswith("Produce requests: 0")


def test_a_fault_that_hides_every_client_is_a_warning(kafka):
    kafka.create_topic("orders")
    kafka.kill("all").heal()
    send(kafka, "orders", [b"tea"])
    with pytest.warns(PlimsollWarning, match="met no request"):
        kafka.assert_no_loss()


def test_a_fault_on_a_broker_without_a_replica_is_inconclusive(kafka):
    kafka.create_topic("orders", replication_factor=1, config={"min.insync.replicas": 1})
    service = new_producer(kafka)
    send(kafka, "orders", [b"tea"], service)
    with kafka.pause(min(set(kafka.brokers) - {kafka.leader("orders")})):
        send(kafka, "orders", [b"milk"], service)
    with pytest.raises(PlimsollError, match=r"hit\s+no\s+replica"):
        kafka.assert_no_loss()


def test_a_consumer_meets_a_fault_by_fetching(kafka):
    send(kafka, "orders", [b"tea"])
    with kafka.inject("delay", target=kafka.leader("orders"), strength="10ms"):
        assert first_offset(kafka, "orders") == 0
    assert "Produce requests: 0, Fetch requests: " in kafka.assert_no_loss().timeline[0]


async def place_orders(kafka, producer):
    leader = await kafka.aio.leader("orders", 0)
    await producer.send_and_wait("orders", b"tea")
    async with kafka.aio.isolate(leader):
        await producer.send("orders", b"milk")
        await kafka.aio.wait_for_failover(leader)
    await producer.flush()
    await kafka.aio.assert_no_loss()


def test_awaited_methods_let_an_event_loop_meet_the_fault(kafka):
    async def scenario(**settings):
        async with AIOKafkaProducer(bootstrap_servers=kafka.bootstrap_servers, **settings) as producer:
            await place_orders(kafka, producer)

    asyncio.run(scenario(enable_idempotence=True))
    with pytest.raises(AssertionError, match="(?s)LOSS, PERMITTED.*With acks=1"):
        asyncio.run(scenario(acks=1))


def test_a_check_of_some_topics_ignores_the_others_and_hides_nothing_from_the_next(kafka):
    leader = kafka.leader("metrics")
    kafka.create_topic("orders")
    metrics, orders = new_producer(kafka, acks=1), new_producer(kafka, acks="all")
    send(kafka, "quiet", [b"note"], orders)
    send(kafka, "metrics", [b"idle"], metrics)
    with kafka.isolate(leader):
        send(kafka, "metrics", [b"load"], metrics)
        orders.produce("orders", b"tea")
        kafka.wait_for_failover(leader)
    orders.flush(60)
    assert kafka.assert_no_loss(["orders"]).acknowledged == 1
    with pytest.raises(AssertionError, match="(?s)LOSS, PERMITTED.*With acks=1"):
        kafka.assert_no_loss()
    with pytest.raises(PlimsollError, match=r"[Nn]o client sent a record to a checked topic") as error:
        kafka.check("quiet")
    assert "PASSED" not in str(error.value)
    with pytest.raises(PlimsollError, match="topic order has no record"):
        kafka.check(["orders", "order"])


def test_a_retry_with_a_new_timestamp_is_a_duplicate(kafka):
    """KafkaJS and kafka-go retry like this."""
    kafka.create_topic("orders")
    service = new_producer(kafka, retries=0)
    with kafka.drop_response("Produce"):
        service.produce("orders", b"milk", timestamp=int(1000 * time.time()) - 100)
        service.flush(30)
    assert not send(kafka, "orders", [b"milk"], service)
    report = kafka.assert_no_loss()
    assert (report.acknowledged, report.duplicated) == (1, 1)


def test_compaction_is_not_an_error(kafka):
    kafka.create_topic("prices", config={"cleanup.policy": "compact", "segment.ms": 100})
    service, deadline = new_producer(kafka), time.monotonic() + 120
    send(kafka, "prices", [b"1"], service, key="tea")
    while first_offset(kafka, "prices") == 0:
        assert time.monotonic() < deadline
        send(kafka, "prices", [b"2"], service, key="tea")
    # Each replica compacts by itself, and a record counts as removed only once none of them has it.
    while "by compaction" not in kafka.assert_no_loss().summary:
        assert time.monotonic() < deadline
        send(kafka, "prices", [b"2"], service, key="tea")


def test_compaction_does_not_hide_a_loss(kafka):
    kafka.create_topic("prices", config={"cleanup.policy": "compact", "segment.ms": 100})
    leader, service = kafka.leader("prices"), new_producer(kafka, acks=1)
    send(kafka, "prices", [b"1"], service, key="tea")
    wait_for_replication(kafka, "prices")
    with kafka.isolate(leader):
        send(kafka, "prices", [b"2"], service, key="milk")
        kafka.wait_for_failover(leader)
    service, deadline = new_producer(kafka), time.monotonic() + 120
    while first_offset(kafka, "prices") < 2:
        assert time.monotonic() < deadline
        send(kafka, "prices", [b"3"], service, key="tea")
    assert kafka.check().lost == [("prices", 0, 1)]


def test_deleted_records_are_not_an_error(kafka, pytestconfig):
    """Kafka Streams purges its repartition topics like this."""
    if "system=kafka" not in pytestconfig.getoption("kafka"):
        pytest.skip("the built-in broker has no DeleteRecords")
    send(kafka, "output", [b"tea"])
    send(kafka, "repartition", [b"tea", b"milk"])
    admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
    for deletion in admin.delete_records([TopicPartition("repartition", 0, 2)]).values():
        deletion.result()
    assert "2 records could not be verified" in kafka.assert_no_loss().summary


def test_recreating_a_topic_is_not_a_violation(kafka):
    send(kafka, "orders", [b"old %d" % i for i in range(5)])
    delete_topic(kafka, "orders")
    time.sleep(1)
    kafka.create_topic("orders")
    send(kafka, "orders", [b"new %d" % i for i in range(10)])
    kafka.assert_no_loss()


def test_deleting_a_scratch_topic_does_not_spoil_the_check(kafka):
    send(kafka, "orders", [b"tea"])
    send(kafka, "scratch", [b"note"])
    leader = kafka.leader("scratch")
    delete_topic(kafka, "scratch")
    with kafka.kill(leader):
        kafka.wait_for_failover(leader)
    kafka.assert_no_loss()


def test_deleting_a_topic_after_a_fault_on_its_leader_does_not_pass_in_silence(kafka):
    for topic in ["orders", "audit"]:
        send(kafka, topic, [b"tea"])
    kafka.kill(kafka.leader("orders")).heal()
    delete_topic(kafka, "orders")
    with pytest.warns(PlimsollWarning, match="deleted orders"):
        kafka.assert_no_loss()
    kafka.assert_no_loss("audit")


def test_a_request_fault_that_another_topic_used_up_is_inconclusive(kafka):
    service = new_producer(kafka)
    for topic in ["orders", "heartbeats"]:
        send(kafka, topic, [b"tea"], service)
    with kafka.drop_response("Produce"):
        send(kafka, "heartbeats", [b"beat"], service)
    send(kafka, "heartbeats", [b"beat"], service)
    kafka.assert_no_loss("heartbeats")
    with pytest.raises(PlimsollError, match=r"only\s+to\s+unchecked\s+topics"):
        kafka.assert_no_loss("orders")


def test_a_request_fault_counts_for_its_topic_even_without_a_retry(kafka):
    service = new_producer(kafka)
    send(kafka, "orders", [b"tea"], service)
    with kafka.reject_request("Produce"):
        assert send(kafka, "orders", [b"milk"], service)
    send(kafka, "dead-letters", [b"milk"], service)
    kafka.assert_no_loss("orders")


def test_a_delay_reaches_the_client(kafka):
    leader = kafka.leader("orders", 0)
    service = new_producer(kafka, acks=1)
    send(kafka, "orders", [b"tea"], service)
    with kafka.inject("delay", target=leader, strength="500ms"):
        start = time.monotonic()
        send(kafka, "orders", [b"milk"], service)
        elapsed = time.monotonic() - start
    assert elapsed >= 0.4
    assert not kafka.check().timeline[0].endswith("Produce requests: 0")


def test_a_record_that_kafka_refuses_is_refused(kafka):
    assert send(kafka, "orders", [os.urandom(3_000_000)], message_max_bytes=9_000_000)
