"""After a bit flip in the base offset of a batch, which the CRC does not cover, a broker serves a record at the wrong offset.

The control flips a bit in a record's value, which the broker detects when it recovers the segment.

Seen with Kafka 4.4.0.
Usage: python kafka-flipped-base-offset.py KAFKA_HOME. It starts its own broker. Exits with 1 if the bug shows.
"""
import struct
import sys
import tempfile

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from kafka_process import Node, free_port

RECORDS = 5


def write(servers, topic):
    producer = Producer({"bootstrap.servers": servers, "log_level": 0})
    for number in range(RECORDS):
        producer.produce(topic, str(number), partition=0)
        assert producer.flush(120) == 0


def read(servers, topic):
    """Returns the offset of each value."""
    consumer = Consumer({"bootstrap.servers": servers, "group.id": topic, "enable.partition.eof": True,
                         "enable.auto.commit": False, "log_level": 0})
    consumer.assign([TopicPartition(topic, 0, 0)])
    offsets = {}
    while not (record := consumer.poll(120)).error():
        offsets[int(record.value())] = record.offset()
    assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
    consumer.close()
    return offsets


def flip_in_last_batch(node, topic, position):
    """Flips one bit. A negative `position` counts from the end of the batch."""
    with open(f"{node.data}/{topic}-0/{0:020}.log", "r+b") as segment:
        data, start = bytearray(segment.read()), 0
        for _ in range(RECORDS - 1):
            # A batch begins with its base offset and the length of the rest.
            start += 12 + struct.unpack_from(">i", data, start + 8)[0]
        data[position if position < 0 else start + position] ^= 0x20
        segment.seek(0)
        segment.write(data)


port = free_port()
servers = f"127.0.0.1:{port}"
with tempfile.TemporaryDirectory() as directory, Node(sys.argv[1], directory, 1, free_port(), port) as node:
    node.start()
    write(servers, "value")
    write(servers, "base-offset")
    node.kill()
    flip_in_last_batch(node, "value", -2)
    flip_in_last_batch(node, "base-offset", 6)
    node.start()
    control, offsets = read(servers, "value"), read(servers, "base-offset")

print(f"Each value was written at the offset with its number.\nBit flip in a value: {control}\nBit flip in a base offset: {offsets}")
assert control == {number: number for number in range(RECORDS - 1)}, "the control failed"
sys.exit(any(value != offset for value, offset in offsets.items()))
