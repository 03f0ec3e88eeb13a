#!/usr/bin/env python3
"""Measures what discovery and configuration reads add to Compose's bring-up time.

    benchmarks/discovery/run.py PLIMSOLL_BINARY [ROUNDS]

Needs the image kafka-local (harness/tests/real-world/build-kafka-image) and an idle machine.
Bring-up lasts from a plain `compose up` until every broker lists all three. The added time is measured
in a separate plimsoll run, in which this script detects readiness in the same way.
"""
import json
import os
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from record import record

FILE = Path(__file__).resolve().parents[2] / "harness/tests/real-world/orders-cluster.yml"
PORTS = [17011, 17012, 17013]
METADATA_V1 = struct.pack(">ihhihi", 14, 3, 1, 1, 0, 0)


def brokers_listed(port):
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=2) as connection:
            connection.sendall(METADATA_V1)
            return struct.unpack(">iii", connection.makefile("rb").read(12))[2]
    except (OSError, struct.error):
        return 0


def time_when_ready():
    deadline = time.time() + 300
    while not all(brokers_listed(port) == len(PORTS) for port in PORTS):
        if time.time() > deadline:
            raise TimeoutError("the cluster did not come up")
        time.sleep(0.05)
    return time.time()


def bring_up_seconds():
    has_plugin = subprocess.run(["docker", "compose", "version"], capture_output=True).returncode == 0
    compose = ["docker", "compose"] if has_plugin else ["docker-compose"]
    compose += ["-p", f"discovery-benchmark-{os.getpid()}", "-f", FILE]
    start = time.time()
    try:
        subprocess.run(compose + ["up", "-d"], check=True, capture_output=True)
        return time_when_ready() - start
    finally:
        subprocess.run(compose + ["down", "-t", "0"], check=True, capture_output=True)


def added_seconds(plimsoll, work):
    """Returns the time before `compose up`, from readiness to discovery, and of configuration reads."""
    for name in filter(shutil.which, ["docker", "docker-compose"]):
        note_up = f'case "$*" in *" up "*) : >"{work}/up";; esac'
        (work / name).write_text(f'#!/bin/sh\n{note_up}\nexec "{shutil.which(name)}" "$@"\n')
        (work / name).chmod(0o755)
    environment = dict(os.environ, PATH=f"{work}:{os.environ['PATH']}")
    command = [plimsoll, "test", f"--system=compose:{FILE}", "--faults=none", "--time-limit=3", "--rate=50", f"--out={work}"]
    start = time.time()
    with ThreadPoolExecutor() as pool, subprocess.Popen(command, env=environment, stderr=subprocess.PIPE, text=True) as run:
        ready = pool.submit(time_when_ready)
        lines = [(time.time(), line) for line in run.stderr]
    if run.returncode != 0:
        sys.exit("".join(line for _, line in lines))
    found = next(at for at, line in lines if line.startswith("found "))
    reads = json.loads((work / "latest/test.json").read_text())["config_read_ms"] / 1000
    return (work / "up").stat().st_mtime - start, max(0, found - ready.result()), reads


def print_row(name, bring_up, before, discovery, reads):
    seconds = [f"{value:.2f} s" for value in (bring_up, before, discovery, reads)]
    shares = [f"{added / bring_up:.1%}" for added in (discovery + reads, before + discovery + reads)]
    print("|", " | ".join([str(name), *seconds, *shares]), "|", flush=True)


def main(plimsoll, rounds="5"):
    print("| round | bring-up | isolation | discovery | configuration reads | added | with isolation |")
    print("|---|---|---|---|---|---|---|")
    rows = []
    for number in range(int(rounds)):
        with tempfile.TemporaryDirectory() as work:
            rows.append((bring_up_seconds(), *added_seconds(plimsoll, Path(work))))
        print_row(number + 1, *rows[-1])
    bring_up, before, discovery, reads = map(statistics.median, zip(*rows))
    print_row("median", bring_up, before, discovery, reads)
    record("discovery", rounds=rounds, bring_up_s=bring_up, isolation_s=before, discovery_s=discovery, config_reads_s=reads)


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(*sys.argv[1:])
