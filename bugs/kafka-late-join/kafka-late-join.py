"""After a late copy of its request to join, a KIP-848 member is never told which partitions it owns.

The coordinator sends an assignment only when it changes, or in response to a request that has all fields. If it
changes just as the late copy arrives, it goes to that copy's connection, which the member has closed. The member's
next heartbeat has the previous epoch. The coordinator accepts that, and responds with the new epoch but without the
assignment. The group is then stable, and nobody consumes the partitions until the assignment changes again.

Such a copy is an attempt that was stuck in the network while its retry succeeded. This script sends the heartbeats
that the Java client sends. In the control, there is no copy.

Seen on Kafka 4.4.0, with the Java client 4.4.0.
Usage: kafka-late-join.py BROKER. It needs a single broker, and exits with 1 if the member is not told of its partition.
"""
import socket
import struct
import sys
import time
import uuid

from confluent_kafka.admin import AdminClient, NewTopic

CONSUMER_GROUP_HEARTBEAT = 68
# In the flexible encoding, a length is stored plus one, and 0 means null.
NULL, EMPTY, NO_TAGS = b"\x00", b"\x01", b"\x00"


def string(text):
    return bytes([len(text) + 1]) + text.encode()


def heartbeat(group, epoch, topic=None, owned=NULL):
    """Sends a heartbeat on a new connection. Returns the member's epoch, and whether it was assigned any partition."""
    rebalance_timeout_ms, topics = (300_000, b"\x02" + string(topic)) if topic else (-1, NULL)
    header = struct.pack(">hhih", CONSUMER_GROUP_HEARTBEAT, 1, 0, 0) + NO_TAGS
    member = string(group) + string("member") + struct.pack(">i", epoch) + NULL + NULL
    request = header + member + struct.pack(">i", rebalance_timeout_ms) + topics + NULL + NULL + owned + NO_TAGS
    host, port = sys.argv[1].rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=30) as connection:
        connection.sendall(struct.pack(">i", len(request)) + request)
        response = connection.makefile("rb")
        _size, _correlation_id, _tags, _throttle_ms, error = struct.unpack(">iibih", response.read(15))
        assert error == 0, f"the heartbeat failed with error code {error}"
        for _message_or_member_id in range(2):
            response.read(max(response.read(1)[0] - 1, 0))
        epoch, _interval_ms, has_assignment = struct.unpack(">iib", response.read(9))
        return epoch, has_assignment == 1 and response.read(1) != EMPTY


def is_told(has_copy):
    admin, name = AdminClient({"bootstrap.servers": sys.argv[1]}), f"late-join-{uuid.uuid4()}"
    # Makes the broker create its offsets topic and load the coordinator.
    admin.describe_consumer_groups([name], request_timeout=60)[name].exception()
    epoch, _ = heartbeat(name, 0, topic=name, owned=EMPTY)
    admin.create_topics([NewTopic(name, 1, 1)])[name].result()
    # The coordinator must have heard of the topic, and waits a second between two assignments.
    time.sleep(3)
    if has_copy:
        heartbeat(name, 0, topic=name, owned=EMPTY)
    # This acknowledges the empty assignment.
    epoch, told = heartbeat(name, epoch, owned=EMPTY)
    for _ in range(10):
        time.sleep(1)
        epoch, has_partition = heartbeat(name, epoch)
        told |= has_partition
    group = admin.describe_consumer_groups([name])[name].result()
    owned = len(group.members[0].assignment.topic_partitions)
    print(f"late copy: {has_copy}, group: {group.state.name}, partitions of the member: {owned}, it was told: {told}")
    return told


assert is_told(has_copy=False), "the control failed"
sys.exit(0 if is_told(has_copy=True) else 1)
