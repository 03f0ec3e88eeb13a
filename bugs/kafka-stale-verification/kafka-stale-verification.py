"""After a late copy of a transactional batch, the broker rejects the producer's next batch as out of order.

Before a partition's first write in a transaction, the broker asks the coordinator whether that transaction is open.
It remembers the lowest sequence number that it is verifying, and refuses higher ones meanwhile (KAFKA-14920). A copy
that arrives after its transaction has ended is rightly refused, but its sequence number stays behind. The broker's log
then names it as the "earliest seen sequence". For librdkafka, the error is fatal.

Such a copy is an attempt that was stuck in the network while its retry succeeded. A client that bumps its epoch for
each transaction (KIP-890) is not affected. In the controls, there is no copy, or it arrives before the commit.

Seen on Kafka 4.4.0 with librdkafka 2.11.1 and 2.16.0.
Usage: kafka-stale-verification.py BROKER. It needs a single local broker and produce_proxy.py, and exits with 1 if the
second transaction fails.
"""
import sys
import time
import uuid

from confluent_kafka import KafkaException
from produce_proxy import ProduceProxy


def fails(copy_arrives):
    print(f"The copy arrives {copy_arrives}")
    proxy = ProduceProxy(sys.argv[1])
    producer = proxy.idempotent_producer({"transactional.id": str(uuid.uuid4())})
    producer.init_transactions(30)
    producer.begin_transaction()
    proxy.send(producer, "first")
    if copy_arrives == "before the commit":
        proxy.repeat_last_produce()
    producer.commit_transaction(30)
    # The marker is written after the response to the commit.
    time.sleep(1)
    if copy_arrives == "after the commit":
        proxy.repeat_last_produce()
    try:
        producer.begin_transaction()
        proxy.send(producer, "second")
        producer.commit_transaction(30)
    except KafkaException as error:
        print(f"  the second transaction failed: {error.args[0].name()}")
        return True
    return False


assert not fails("never")
assert not fails("before the commit")
sys.exit(fails("after the commit"))
