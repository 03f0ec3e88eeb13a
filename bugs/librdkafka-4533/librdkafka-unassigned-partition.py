"""A new partition gets no owner if the leader of a classic group does not subscribe to its topic.

Usage: librdkafka-unassigned-partition.py BOOTSTRAP. In the control, both members subscribe to both topics.
"""
import sys
import time
import uuid

from confluent_kafka import Consumer
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

cluster = {"bootstrap.servers": sys.argv[1]}
admin = AdminClient(cluster)


def await_owned(members, topic, count):
    """Returns whether the members came to own `count` partitions of `topic` in 30 metadata refreshes."""
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        for member in members:
            member.poll(0.1)
        owned = [[it for it in member.assignment() if it.topic == topic] for member in members]
        if sum(map(len, owned)) == count and all(member.assignment() for member in members):
            return True
    return False


for leader_subscribes in (True, False):
    shared, growing = f"shared-{uuid.uuid4()}", f"growing-{uuid.uuid4()}"
    for created in admin.create_topics([NewTopic(shared, 2, 1), NewTopic(growing, 1, 1)]).values():
        created.result()
    config = {**cluster, "group.id": shared, "topic.metadata.refresh.interval.ms": 1000}
    leader, follower = Consumer(config), Consumer(config)
    leader.subscribe([shared, growing] if leader_subscribes else [shared])
    assert await_owned([leader], shared, 2)
    follower.subscribe([shared, growing])
    assert await_owned([leader, follower], growing, 1)
    admin.create_partitions([NewPartitions(growing, 2)])[growing].result()
    is_assigned = await_owned([leader, follower], growing, 2)
    print(f"the leader subscribes to the topic: {leader_subscribes}, the new partition is assigned: {is_assigned}")
    leader.close()
    follower.close()
