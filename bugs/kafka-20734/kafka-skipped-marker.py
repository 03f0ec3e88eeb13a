"""Apache Kafka skips the transaction marker of a partition that has no leader.

It needs the plimsoll wheel, which only starts and kills the brokers, and confluent-kafka.
Usage: kafka-skipped-marker.py [SYSTEM]
"""

import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from plimsoll import Cluster

with Cluster(system=sys.argv[1] if sys.argv[1:] else "kafka", default_timers=True) as kafka:
    common = {"bootstrap.servers": kafka.bootstrap_servers, "log_level": 0}
    kafka.create_topic("orders", replication_factor=1, config={"min.insync.replicas": 1})
    producer = Producer({**common, "transactional.id": "orders"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("orders", "aborted")
    producer.flush()
    with kafka.kill(kafka.leader("orders")):
        while producer.list_topics("orders").topics["orders"].partitions[0].leader != -1:
            kafka.step(sleep="1s")
        producer.abort_transaction()
    producer.begin_transaction()
    producer.produce("orders", "committed")
    producer.commit_transaction()

    consumer = Consumer({**common, "group.id": "reader", "isolation.level": "read_committed"})
    consumer.assign([TopicPartition("orders", 0, 0)])
    print(kafka.system, "returned", [(it.offset(), it.value()) for it in consumer.consume(2, 15)])
    consumer.close()
