"""A consumer that was removed from its group stays outside for minutes if its next Metadata request fails.

Once its cached metadata has expired, it postpones the JoinGroup request until it has new metadata. If that request
fails, the consumer remains in the join state wait-metadata, although other Metadata requests succeed and the
application keeps polling. Only the periodic refresh can resume the join, and by default that comes every 5 minutes.

The cache expires between two refreshes only if metadata.max.age.ms is less than topic.metadata.refresh.interval.ms,
which is not the default. The control has the default age.

Seen with librdkafka 2.16.0 (confluent-kafka 2.16.2) on Kafka 4.4.0. It is a race, so the script makes several attempts.
Usage: librdkafka-postponed-join.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1 if the
consumer stays outside its group.
"""
import random
import struct
import sys
import time

from confluent_kafka import Consumer
from produce_proxy import METADATA, ProduceProxy

HEARTBEAT, API_VERSIONS = 12, 18
UNKNOWN_MEMBER_ID = 25
PATIENCE_S = 40
ATTEMPTS = 10


class GroupProxy(ProduceProxy):
    rejects_heartbeat = False
    # By API, the number of requests whose connection is still to be closed.
    resets = {}

    def remove_member(self):
        """Rejects the next heartbeat, and closes the connections of the requests that prepare a join."""
        self.resets = {METADATA: 3, API_VERSIONS: 2}
        self.rejects_heartbeat = True

    def _respond(self, request, forward):
        (api,) = struct.unpack_from(">h", request)
        if api == HEARTBEAT and self.rejects_heartbeat:
            self.rejects_heartbeat = False
            # The correlation id, the throttle time and the error, as in Heartbeat v1 to v3.
            return request[4:8] + struct.pack(">ih", 0, UNKNOWN_MEMBER_ID)
        if self.resets.get(api):
            self.resets[api] -= 1
            raise ConnectionError
        return super()._respond(request, forward)


def stays_outside(max_age_ms):
    proxy, assignments = GroupProxy(sys.argv[1]), []
    consumer = Consumer({"bootstrap.servers": f"{proxy.host}:{proxy.port}", "group.id": proxy.topic, "log_level": 0,
                         "session.timeout.ms": 6000, "heartbeat.interval.ms": 250, "retry.backoff.ms": 10,
                         "metadata.max.age.ms": max_age_ms})
    consumer.subscribe([proxy.topic], on_assign=lambda _, partitions: assignments.append(partitions))

    def is_assigned_within(seconds):
        count, deadline = len(assignments), time.monotonic() + seconds
        while len(assignments) == count and time.monotonic() < deadline:
            consumer.poll(0.05)
        return len(assignments) > count

    assert is_assigned_within(PATIENCE_S)
    for attempt in range(1, ATTEMPTS + 1):
        # The cache expires meanwhile.
        is_assigned_within(random.uniform(0.5, 1.5))
        proxy.remove_member()
        if not is_assigned_within(PATIENCE_S):
            print(f"metadata.max.age.ms={max_age_ms}: no assignment {PATIENCE_S} s after removal {attempt}")
            return True
    print(f"metadata.max.age.ms={max_age_ms}: it joined again after each of {ATTEMPTS} removals")
    consumer.close()
    return False


assert not stays_outside(900_000)
sys.exit(stays_outside(500))
