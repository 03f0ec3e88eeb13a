"""Ships the lines of `app.log` to `output`, and keeps its position in the file `position`.

With `stall`, its first process stops working after 50 lines and stays alive.
"""
import os
import sys
import time
from pathlib import Path

from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]})
log, position = Path("app.log"), Path("position")
is_first_process = not position.exists()
shipped = 0 if is_first_process else int(position.read_text())
while True:
    time.sleep(0.1)
    if not log.exists() or (sys.argv[1] == "stall" and is_first_process and shipped >= 50):
        continue
    lines = log.read_text().split("\n")[:-1]
    for line in lines[shipped:]:
        producer.produce("output", line)
    producer.flush()
    shipped = len(lines)
    Path("position.new").write_text(str(shipped))
    os.replace("position.new", position)
