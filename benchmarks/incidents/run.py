#!/usr/bin/env python3
"""Measures what four incidents cost on Apache Kafka, with none of plimsoll's code.

Usage, as root: run.py KAFKA_LIBS [INCIDENT...]

KAFKA_LIBS is a directory with Kafka's jars. Three brokers with default settings run in network namespaces, and the Java
client in a fourth. Faults are signals and a firewall rule. The figures of scenarios.py must agree with these.
"""

import csv
import os
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent))
from record import record

BROKERS = [1, 2, 3]
CLIENTS = 10
ROUNDS = 3
# It outlasts request.timeout.ms and replica.lag.time.max.ms, so whatever those end is seen to end.
FAULT_S = 45
# If new metadata is slower than retry.backoff.ms, a retry goes to the old leader and times out once more.
ISOLATION_S = 70
# On a small machine, the optimizing compilers of four JVMs would use up the CPU, and the figures would measure that.
JAVA_OPTIONS = ["-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
WARM_UP_S = 10
RECOVERY_S = 10
# Losses that are further apart come from different failovers.
SEPARATE_LOSSES_MS = 5000


def namespace(host):
    return f"incidents{os.getpid()}-{host}"


def address(host):
    return f"10.77.0.{host}"


def inside(host):
    return ["ip", "netns", "exec", namespace(host)]


def run(host, command):
    subprocess.run([*inside(host), *command.split()], check=True)


@contextmanager
def network():
    """Joins the namespace of each broker to a bridge in that of the clients."""
    with ExitStack() as cleanup:
        for host in [CLIENTS, *BROKERS]:
            subprocess.run(["ip", "netns", "add", namespace(host)], check=True)
            cleanup.callback(subprocess.run, ["ip", "netns", "delete", namespace(host)])
            run(host, "ip link set lo up")
        run(CLIENTS, "ip link add switch up type bridge")
        run(CLIENTS, f"ip address add {address(CLIENTS)}/24 dev switch")
        for host in BROKERS:
            run(CLIENTS, f"ip link add port{host} up master switch type veth peer name eth0 netns {namespace(host)}")
            run(host, f"ip address add {address(host)}/24 dev eth0")
            run(host, "ip link set eth0 up")
        yield


class Cluster:
    def __init__(self, libs, directory, cleanup):
        self.java = ["java", *JAVA_OPTIONS, "-cp", f"{libs}/*"]
        self.directory = directory
        self.cleanup = cleanup
        self.brokers = {}
        for number in BROKERS:
            self.format(number)
        for number in BROKERS:
            self.start(number)
        servers = ",".join(f"{address(number)}:9092" for number in BROKERS)
        source = Path(__file__).with_name("Clients.java")
        self.clients = self.spawn(CLIENTS, [source, servers, directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def format(self, number):
        settings = {
            "node.id": number,
            "process.roles": "broker,controller",
            "listeners": f"PLAINTEXT://{address(number)}:9092,CONTROLLER://{address(number)}:9093",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": ",".join(f"{voter}@{address(voter)}:9093" for voter in BROKERS),
            "log.dirs": self.directory / f"data-{number}",
        }
        config = self.directory / f"{number}.properties"
        config.write_text("".join(f"{name}={value}\n" for name, value in settings.items()))
        command = ["kafka.tools.StorageTool", "format", "-t", "A" * 21 + "w", "-c", config]
        subprocess.run([*self.java, *command], check=True, capture_output=True)

    def spawn(self, host, arguments, **streams):
        process = subprocess.Popen([*inside(host), *self.java, *arguments], stderr=subprocess.DEVNULL, **streams)
        self.cleanup.callback(process.wait)
        self.cleanup.callback(process.kill)
        return process

    def start(self, number):
        self.brokers[number] = self.spawn(number, ["kafka.Kafka", self.directory / f"{number}.properties"], stdout=subprocess.DEVNULL)

    def stop(self, number, how):
        self.brokers[number].send_signal(how)
        self.brokers[number].wait()

    def ask_clients(self, command):
        print(command, file=self.clients.stdin, flush=True)
        # The client library may log to standard output too.
        if "done\n" not in iter(self.clients.stdout.readline, ""):
            sys.exit(f"the clients exited with {self.clients.wait()} during `{command}`")


def broker_crash(cluster):
    cluster.stop(1, signal.SIGKILL)
    time.sleep(FAULT_S)
    cluster.start(1)


def isolated_leader(cluster):
    others = f"{{ {address(2)}, {address(3)} }}"
    run(1, "nft add table ip cut")
    for hook, side in [("input", "saddr"), ("output", "daddr")]:
        run(1, f"nft add chain ip cut {hook} {{ type filter hook {hook} priority 0 ; }}")
        run(1, f"nft add rule ip cut {hook} ip {side} {others} drop")
    time.sleep(ISOLATION_S)
    run(1, "nft delete table ip cut")


def long_pause(cluster):
    cluster.brokers[1].send_signal(signal.SIGSTOP)
    time.sleep(FAULT_S)
    cluster.brokers[1].send_signal(signal.SIGCONT)


def rolling_restart(cluster):
    for number in BROKERS:
        cluster.stop(number, signal.SIGTERM)
        cluster.start(number)
        cluster.ask_clients("in-sync")


INCIDENTS = {incident.__name__.replace("_", "-"): incident for incident in [broker_crash, isolated_leader, long_pause, rolling_restart]}


def longest_gap_s(rows, column, start_ms):
    """Returns the longest time after `start_ms` in which some partition had no event in `column`."""
    gaps = []
    for partition in {row["partition"] for row in rows}:
        times = sorted(int(row[column]) for row in rows if row["partition"] == partition and row[column])
        gaps += [later - earlier for earlier, later in zip(times, times[1:]) if later > start_ms]
    return max(gaps) / 1000


def figures(file, start_ms):
    with file.open() as lines:
        rows = list(csv.DictReader(lines))
    lost = sorted(int(row["acknowledged_ms"]) for row in rows if row["is_stored"] == "false")
    gaps = [later - earlier for earlier, later in zip(lost, lost[1:])]
    return {
        "acknowledged": len(rows),
        "lost": len(lost),
        "lost_s": sum(gap for gap in gaps if gap < SEPARATE_LOSSES_MS) / 1000,
        "write_downtime_s": longest_gap_s(rows, "acknowledged_ms", start_ms),
        "read_downtime_s": longest_gap_s(rows, "consumed_ms", start_ms),
    }


def measure(libs, incident):
    with tempfile.TemporaryDirectory() as name, network(), ExitStack() as cleanup:
        directory = Path(name)
        cluster = Cluster(libs, directory, cleanup)
        cluster.ask_clients("in-sync")
        time.sleep(WARM_UP_S)
        start_ms = time.time() * 1000
        INCIDENTS[incident](cluster)
        cluster.ask_clients("in-sync")
        time.sleep(RECOVERY_S)
        cluster.ask_clients("stop")
        for acks in ["1", "all"]:
            result = figures(directory / f"{acks}.csv", start_ms)
            print(incident, f"acks={acks}", result, flush=True)
            record("incidents", incident=incident, acks=acks, **result)


def planned_incidents(usage):
    """Returns the incidents that the command line names, or else all, once for each round. Exits with `usage` if it is wrong."""
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= set(INCIDENTS):
        sys.exit(f"{usage}\nThe incidents are {', '.join(INCIDENTS)}.")
    return ROUNDS * list(sys.argv[2:] or INCIDENTS)


def main():
    for incident in planned_incidents(__doc__):
        measure(Path(sys.argv[1]).resolve(), incident)


if __name__ == "__main__":
    main()
