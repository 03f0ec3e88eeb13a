"""A proxy that injects faults into Produce requests, for the reproducers whose directories link to this file.

It stands in front of a single local broker and serves one request at a time per connection, as Kafka does.
It understands Produce v9 to v12 with one partition per request, and prints what happens to each batch.
"""
import socket
import struct
import threading
import time
import uuid

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

PRODUCE, METADATA, FIND_COORDINATOR = 0, 3, 10
NOT_LEADER_OR_FOLLOWER = 6

# The broker does not get the request, and the client gets NOT_LEADER_OR_FOLLOWER.
REJECT = "reject"
# The broker gets the request, and the connection closes in place of the response.
LOSE_RESPONSE = "lose response"
FORWARD = "forward"


def read_frame(stream):
    size = stream.read(4)
    if len(size) < 4:
        raise ConnectionError
    return stream.read(int.from_bytes(size, "big"))


def write_frame(connection, frame):
    connection.sendall(struct.pack(">i", len(frame)) + frame)


class ProduceProxy:
    """Creates a topic with one partition, and applies `faults` to the next Produce requests, one to each."""

    def __init__(self, broker):
        self.broker, self.topic, self.faults = broker, f"proxied-{uuid.uuid4()}", []
        self.last_produce = None
        admin = AdminClient({"bootstrap.servers": broker})
        admin.create_topics([NewTopic(self.topic, 1, 1)])[self.topic].result()
        time.sleep(1)
        (advertised,) = admin.list_topics(self.topic).brokers.values()
        self.host, self.broker_port = advertised.host, advertised.port
        self.listener = socket.create_server((self.host, 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def idempotent_producer(self, settings=None):
        """Returns a producer that connects through the proxy and puts each record into its own batch."""
        return Producer({"bootstrap.servers": f"{self.host}:{self.port}", "enable.idempotence": True,
                         "batch.num.messages": 1, "log_level": 0, **(settings or {})})

    def send(self, producer, *values):
        """Sends the values without waiting between them, and returns those that were reported as delivered."""
        delivered = []

        def on_delivery(error, record):
            if not error:
                delivered.append(record.value().decode())

        for value in values:
            producer.produce(self.topic, value, partition=0, on_delivery=on_delivery)
        assert producer.flush(30) == 0
        return delivered

    def stored(self):
        """Returns the values in the partition. It reads them from the broker directly."""
        consumer = Consumer({"bootstrap.servers": self.broker, "group.id": self.topic, "enable.auto.commit": False})
        partition = TopicPartition(self.topic, 0, 0)
        _, end = consumer.get_watermark_offsets(partition, 30)
        consumer.assign([partition])
        values = [record.value().decode() for record in consumer.consume(end, 30)]
        consumer.close()
        assert len(values) == end
        return values

    def repeat_last_produce(self):
        """Sends the broker a copy of the last Produce request, as a connection that was stuck until now would."""
        with socket.create_connection((self.host, self.broker_port)) as broker, broker.makefile("rb") as responses:
            write_frame(broker, self.last_produce)
            result = self._describe_result(read_frame(responses))
        print(f"  {self._describe_batch(self.last_produce)}: late copy, {result}")

    def _accept(self):
        while True:
            client, _ = self.listener.accept()
            threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client):
        broker = socket.create_connection((self.host, self.broker_port))
        with client, broker, client.makefile("rb") as requests, broker.makefile("rb") as responses:

            def forward(request):
                write_frame(broker, request)
                return read_frame(responses)

            try:
                while True:
                    write_frame(client, self._respond(read_frame(requests), forward))
            except ConnectionError:
                pass

    def _respond(self, request, forward):
        api, version = struct.unpack_from(">hh", request)
        if api in (METADATA, FIND_COORDINATOR):
            # Advertise the proxy's port in place of the broker's.
            host = self.host.encode()
            return forward(request).replace(host + struct.pack(">i", self.broker_port),
                                            host + struct.pack(">i", self.port))
        if api != PRODUCE:
            return forward(request)

        assert 9 <= version <= 12, f"Produce v{version} is not supported"
        self.last_produce = request
        fault = self.faults.pop(0) if self.faults else FORWARD
        if fault != FORWARD:
            # Give the client time to send the batches behind this one.
            time.sleep(0.5)
        response = self._rejection(request) if fault == REJECT else forward(request)
        print(f"  {self._describe_batch(request)}: {fault}, {self._describe_result(response)}")
        if fault == LOSE_RESPONSE:
            raise ConnectionError
        return response

    def _rejection(self, request, error=NOT_LEADER_OR_FOLLOWER):
        header = request[4:8] + b"\0"
        topic = bytes([len(self.topic) + 1]) + self.topic.encode()
        # Partition 0 has the error, no offsets, no record errors, no message and no tagged fields.
        partition = struct.pack(">ihqqq", 0, error, -1, -1, -1) + b"\1\0\0"
        # Each array has one element, which the protocol encodes as 2. The throttle time is 0.
        return header + b"\2" + topic + b"\2" + partition + b"\0" + struct.pack(">ib", 0, 0)

    def _after_partition_index(self, frame):
        return frame.partition(self.topic.encode())[2][5:]

    def _describe_batch(self, request):
        records = self._after_partition_index(request)
        # The batch follows its length, a varint. The epoch is at byte 51 of the batch.
        length_bytes = next(index for index, byte in enumerate(records) if byte < 0x80) + 1
        epoch, sequence = struct.unpack_from(">hi", records, length_bytes + 51)
        return f"epoch {epoch}, sequence {sequence}"

    def _describe_result(self, response):
        error, offset = struct.unpack_from(">hq", self._after_partition_index(response))
        return KafkaError(error).name() if error else f"stored at offset {offset}"
