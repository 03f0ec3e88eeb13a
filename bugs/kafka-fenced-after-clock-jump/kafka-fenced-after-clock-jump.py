"""A broker stays fenced if it lost its connection to the controller while its wall clock was ahead.

The control restarts the controller in the same way, and leaves the clock alone. libfaketime changes only the broker's clock.

Seen with Kafka 4.4.0.
Usage: python kafka-fenced-after-clock-jump.py KAFKA_HOME. It starts its own nodes. Exits with 1 if the bug shows.
"""
import glob
import sys
import tempfile
import time
import uuid
from pathlib import Path

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient, NewTopic

from kafka_process import Node, free_port

# Several times broker.session.timeout.ms.
WAIT_SECONDS = 40


def is_usable(port):
    """Returns whether the controller puts a new topic on the broker."""
    admin = AdminClient({"bootstrap.servers": f"127.0.0.1:{port}", "log_level": 0})
    (created,) = admin.create_topics([NewTopic(str(uuid.uuid4()), 1, 1)], request_timeout=30).values()
    try:
        created.result()
    except KafkaException as error:
        print(f"  {error.args[0].str()}")
        return False
    return True


def restart_controller(controller, clock, offset):
    clock.write_text(offset)
    time.sleep(3)
    controller.kill()
    time.sleep(5)
    clock.write_text("+0")
    controller.start()
    time.sleep(WAIT_SECONDS)


(library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
controller_port, port = free_port(), free_port()
with (tempfile.TemporaryDirectory() as directory,
      Node(sys.argv[1], directory, 1, controller_port) as controller,
      Node(sys.argv[1], directory, 2, controller_port, port, is_controller=False) as broker):
    clock = Path(directory, "clock")
    clock.write_text("+0")
    controller.start()
    broker.start({"LD_PRELOAD": library, "FAKETIME_TIMESTAMP_FILE": str(clock), "FAKETIME_CACHE_DURATION": "1",
                  "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0"})
    assert is_usable(port), "the broker did not start"

    print("The controller restarts.")
    restart_controller(controller, clock, "+0")
    assert is_usable(port), "the control failed"

    print("The controller restarts while the broker's clock is an hour ahead. The clock is then restored.")
    restart_controller(controller, clock, "+1h")
    has_recovered = is_usable(port)
    print("The controller's last line about fencing:")
    print([line for line in Path(controller.log).read_text().splitlines() if "fenc" in line.lower()][-1])
sys.exit(not has_recovered)
