"""A static member that restarts with another subscription keeps consuming its old topic, and never its new one.

With the classic protocol, the coordinator gives a returning static member its old assignment without a rebalance
(KAFKA-12759). librdkafka accepts that assignment, although it does not match its subscription.
There is no fault. In the control, the member is not static.

Seen with librdkafka 2.16.0 (confluent-kafka 2.16.2) on Kafka 4.4.0.
Usage: librdkafka-static-resubscribe.py BROKER. It exits with 1 if the member ends up with its old topic.
"""
import sys
import time
import uuid

from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient, NewTopic

PATIENCE_S = 20


def assigned_topics(settings, topic):
    """Starts a member, and returns its topics once it has the one that it subscribes to, or has waited in vain."""
    consumer = Consumer(settings)
    consumer.subscribe([topic])
    deadline, topics = time.monotonic() + PATIENCE_S, set()
    while topic not in topics and time.monotonic() < deadline:
        consumer.poll(0.1)
        topics = {partition.topic for partition in consumer.assignment()}
    consumer.close()
    return topics


def keeps_old_topic(membership):
    group = str(uuid.uuid4())
    old, new = f"old-{group}", f"new-{group}"
    settings = {"bootstrap.servers": sys.argv[1], "group.id": group, **membership}
    admin = AdminClient({"bootstrap.servers": sys.argv[1]})
    for creation in admin.create_topics([NewTopic(old, 1, 1), NewTopic(new, 1, 1)]).values():
        creation.result()
    assert assigned_topics(settings, old) == {old}
    topics = assigned_topics(settings, new)
    print(f"With {membership}, a member that subscribes to {new} is assigned {topics}")
    return old in topics


assert not keeps_old_topic({})
sys.exit(keeps_old_topic({"group.instance.id": "member"}))
