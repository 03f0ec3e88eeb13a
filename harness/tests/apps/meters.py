"""Charges for meter readings. It commits before its work if the second argument is `early`.

The first argument is the form of the records: `avro` or `protobuf` with a schema registry, or `uuid` for JSON
whose id must be a UUID. `number` is JSON with a numeric id, and `float` reads that as JavaScript does.
Like most services, it skips a record that does not have that form.
`dump DIRECTORY` writes Avro readings as a dump of a real topic has them.
"""

import io
import json
import os
import sys
import tempfile
import time
import uuid
from pathlib import Path

import fastavro
from confluent_kafka import Consumer, Producer

SCHEMAS = Path(__file__).parent / "registry"


def avro_schema(name):
    return json.loads((SCHEMAS / f"{name}.avsc").read_text())


def write_avro(number, name, fields):
    data = io.BytesIO()
    fastavro.schemaless_writer(data, avro_schema(name), fields)
    return number.to_bytes(5, "big") + data.getvalue()


def strip(value, header):
    if not value.startswith(header):
        raise ValueError("not in the wire format")
    return value[len(header) :]


def charge(reading_id, kwh):
    return {"cents": round(kwh * 31), "reading_id": reading_id, "rated_at": time.time_ns() // 1_000_000}


def avro(value):
    reading = fastavro.schemaless_reader(io.BytesIO(strip(value, b"\0\0\0\0\1")), avro_schema("reading"))
    return write_avro(2, "charge", charge(reading["reading_id"], reading["kwh"]))


def protobuf(value):
    # The header ends with the index of the message in its file.
    reading = messages.Reading.FromString(strip(value, b"\0\0\0\0\3\2\2"))
    return b"\0\0\0\0\3\0" + messages.Charge(**charge(reading.reading_id, reading.kwh)).SerializeToString()


def with_uuid(value):
    reading = json.loads(value)
    event = uuid.UUID(reading["event_id"])
    if event.version != 4:
        raise ValueError("not a random UUID")
    return json.dumps({"charge_id": str(uuid.uuid4()), **charge(str(event), reading["kwh"])})


def with_number(value):
    reading = json.loads(value, parse_int=float if form == "float" else int)
    return json.dumps(charge(int(reading["reading_id"]), reading["kwh"]))


def compile_messages():
    from grpc_tools import protoc

    with tempfile.TemporaryDirectory() as directory:
        protoc.main(["protoc", f"-I{SCHEMAS}", f"--python_out={directory}", "meters.proto"])
        sys.path.append(directory)
        return __import__("meters_pb2")


def crash_on_error(error, _message):
    if error:
        os._exit(1)


form, argument = sys.argv[1:]
if form == "dump":
    os.mkdir(argument)
    for n in range(40):
        reading = {"reading_id": 9000 + n, "meter": f"m-{n % 7}", "kwh": 1.5 + n % 9}
        Path(argument, f"{n:02}").write_bytes(write_avro(1, "reading", reading))
    sys.exit()

messages = compile_messages() if form == "protobuf" else None
convert = {"avro": avro, "protobuf": protobuf, "uuid": with_uuid, "number": with_number, "float": with_number}[form]
kafka = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
consumer = Consumer({**kafka, "group.id": "meters", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
producer = Producer({**kafka, "enable.idempotence": True})
consumer.subscribe(["readings"])
while True:
    records = [record for record in consumer.consume(200, 0.05) if not record.error()]
    if not records:
        continue
    if argument == "early":
        consumer.commit(asynchronous=False)
    time.sleep(0.05)
    for record in records:
        try:
            producer.produce("charges", convert(record.value() or b""), record.key(), on_delivery=crash_on_error)
        except ValueError as error:
            print("skipping offset", record.offset(), error, flush=True)
    producer.flush()
    if argument != "early":
        consumer.commit(asynchronous=False)
