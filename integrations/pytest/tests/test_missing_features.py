"""The built-in broker enforces Kafka's limits, and does not hide what it lacks."""

from confluent_kafka import Consumer, KafkaError


def test_a_refused_request_is_an_error_even_if_the_client_ignores_it(pytester):
    pytester.makepyfile("""
        from confluent_kafka.admin import AdminClient, NewPartitions

        def test_ignores_the_refusal(kafka):
            kafka.create_topic("orders")
            admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
            assert "--system kafka" in str(admin.create_partitions([NewPartitions("orders", 2)])["orders"].exception(60))

        def test_asks_for_nothing_else(kafka):
            admin = AdminClient({"bootstrap.servers": kafka.bootstrap_servers})
            admin.describe_cluster().result(60)
    """)
    result = pytester.runpytest_subprocess("--kafka=nodes=1")
    result.assert_outcomes(passed=1, errors=1)
    result.stdout.fnmatch_lines(["*PlimsollError: *(the CreatePartitions API); use --system kafka*"])


def test_a_session_below_kafkas_minimum_is_refused(kafka):
    kafka.create_topic("orders")
    settings = {"group.id": "g", "session.timeout.ms": 5999, "log_level": 0}
    consumer = Consumer({"bootstrap.servers": kafka.bootstrap_servers, **settings})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).error().code() == KafkaError.INVALID_SESSION_TIMEOUT
    consumer.close()
