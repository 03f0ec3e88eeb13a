"""Shows that close() loses the final auto-commit if a rebalance is pending. Usage: SCRIPT BOOTSTRAP"""
import sys
import time
import uuid

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

cluster, topic = {"bootstrap.servers": sys.argv[1]}, f"close-{uuid.uuid4()}"
admin = AdminClient(cluster)
admin.create_topics([NewTopic(topic, 1, 1)])[topic].result()
producer = Producer(cluster)
producer.produce(topic, b"record")
producer.flush()

for rebalance in (False, True):
    # The long interval leaves the commit to close().
    config = {**cluster, "group.id": f"{topic}-{rebalance}", "auto.offset.reset": "earliest",
              "auto.commit.interval.ms": 600_000, "heartbeat.interval.ms": 500}
    first, second = Consumer(config), Consumer(config)
    first.subscribe([topic])
    assert first.poll(60).value() == b"record"
    if rebalance:
        second.subscribe([topic])
        time.sleep(5)
    first.close()
    offset = second.committed([TopicPartition(topic, 0)], 30)[0].offset
    print(f"pending rebalance: {rebalance}, committed: {offset == 1}")
    second.close()
