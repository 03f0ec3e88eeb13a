#!/usr/bin/env python3
"""Audits services with known bugs and their correct twins, and prints the score.

Usage: benchmarks/applications/run.py BINARY [--seeds 1,2,3] [--only REGEX] [--jobs N] [--out DIR] [-- AUDIT OPTIONS]

It needs Python's venv module, Java 17, Maven and PostgreSQL. The options of each service describe
only its inputs, outputs and invariants. The exit code is 1 if any result is wrong.
"""

import argparse
import concurrent.futures
import contextlib
import glob
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from record import record

SERVICES = Path(__file__).resolve().parent / "services"
BUILD = SERVICES.parents[2] / "target" / "applications"
ORDER = '{"order":{id},"quantity":2}'
BALANCED = "SELECT coalesce(sum(balance), 0) = 5 * (SELECT count(*) FROM payments) FROM balances"


def python(name, *arguments, kafka_python="3.0.9"):
    venv = BUILD / f"venv-{kafka_python}"
    if not (venv / "ready").exists():
        subprocess.run([sys.executable, "-m", "venv", venv], check=True)
        packages = ["confluent-kafka", "psycopg[binary]", f"kafka-python=={kafka_python}"]
        subprocess.run([venv / "bin/pip", "install", "--quiet", "--disable-pip-version-check", *packages], check=True)
        (venv / "ready").touch()
    return ["--app", " ".join([f"{venv}/bin/python -B {SERVICES}/python/{name}.py", *arguments])]


def maven(project, variant, *arguments):
    """Builds a copy of a project, and returns its target directory."""
    copy = BUILD / f"{project}-{variant}"
    if not (copy / "ready").exists():
        shutil.copytree(SERVICES / project, copy, dirs_exist_ok=True)
        subprocess.run(["mvn", "-q", *arguments], cwd=copy, check=True)
        (copy / "ready").touch()
    return copy / "target"


def spring(profiles, arguments="", jvm="", spring_kafka="4.0.9"):
    target = maven("spring", spring_kafka, "package", f"-Dspring-kafka.version={spring_kafka}")
    app = f"java {jvm} -jar {target}/shop.jar --spring.profiles.active={profiles} {arguments}"
    topic = ["--output", "invoices", "--output-id", "json:/order"]
    return ["--app", app, "--input", "orders", "--record-template", ORDER, *(table("invoices") if "db" in profiles else topic)]


def streams(topology, settings="", *options):
    target = maven("streams", "default", "compile", "dependency:copy-dependencies")
    app = f"java -cp '{target}/classes:{target}/dependency/*' Topologies {topology} state.dir=$STATE/$PLIMSOLL_INSTANCE {settings}"
    return ["--app", app, "--setup-command", 'rm -rf "$STATE"', *options]


def counts(topology, guarantee):
    # The built-in broker has no transactions.
    system = ["--system", "kafka"] if guarantee == "exactly_once_v2" else []
    options = [*system, "--output-id", "json:/id", "--expect", "exactly-once"]
    return streams(topology, f"processing.guarantee={guarantee}", *options)


def table(name):
    return [
        "--app-forward", os.environ["PGPORT"],
        "--setup-command", f"psql -qf {SERVICES}/schema.sql",
        "--output-command", f"psql -Atc 'SELECT id FROM {name}'",
    ]  # fmt: skip


def payments():
    check = f'test "$(psql -Atc "{BALANCED}")" = t'
    return [*table("payments"), "--record-template", '{"id":{id},"amount":5}', "--check-command", check]


def poison(variant, environment=""):
    _, app = python("poison", variant)
    return ["--app", f"{environment} {app}", "--record-template", '{"order":{id}}', "--output-id", "json:/order", "--incident", "malformed-input"]


def twins(name, anomaly, options=list):
    return [
        (f"{name} {variant}", expected, lambda variant=variant: python(name, variant) + options())
        for variant, expected in [("buggy", anomaly), ("correct", None)]
    ]


SLOW_HANDLERS = "-Dwork.ms=4000 -Dslow.from=2"
COOPERATIVE = "--spring.kafka.consumer.properties.partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor"
# The name, the anomaly that the audit must report or None if it must pass, and the options.
CASES = [
    *twins("delivery_errors", "lost-input"),
    *twins("thread_pool", "lost-input"),
    *twins("swallowed_db_error", "lost-input", lambda: table("orders")),
    *twins("offset_reset", "lost-input"),
    *twins("running_total", "broken-invariant", payments),
    ("poison buggy", "lost-input", lambda: poison("buggy")),
    ("poison buggy, crashing", "crash-loop", lambda: poison("buggy", "ON_POISON=crash")),
    ("poison correct", None, lambda: poison("correct")),
    *twins("http_producer", "lost-input", lambda: ["--input", "http://localhost:8080/orders"]),
    ("rebalance_listener 3.0.8", "stuck-partition", lambda: python("rebalance_listener", kafka_python="3.0.8")),
    ("rebalance_listener 3.0.9", None, lambda: python("rebalance_listener")),
    ("spring sync", None, lambda: spring("sync")),
    ("spring fire", "lost-input", lambda: spring("fire")),
    ("spring db", "lost-input", lambda: spring("db")),
    ("spring db,forever", None, lambda: spring("db,forever")),
    ("spring validate,dlt", None, lambda: spring("validate,dlt")),
    ("spring retry", None, lambda: spring("retry", "--shop.delay=120000")),
    ("spring async 4.0.7", "stuck-partition", lambda: spring("async", COOPERATIVE, SLOW_HANDLERS, "4.0.7")),
    ("streams filter", None, lambda: streams("filter")),
    ("streams route", None, lambda: streams("route")),
    ("streams count-id exactly_once_v2", None, lambda: counts("count-id", "exactly_once_v2")),
    ("streams count-id at_least_once", "wrong-output", lambda: counts("count-id", "at_least_once")),
    ("streams count-id-nolog", "wrong-output", lambda: counts("count-id-nolog", "exactly_once_v2")),
]


@contextlib.contextmanager
def environment():
    """Starts a disposable PostgreSQL, and names it and a state directory in the environment."""
    with tempfile.TemporaryDirectory() as directory, socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        os.environ.update(PGHOST="127.0.0.1", PGUSER="postgres", PGPORT=str(free.getsockname()[1]), STATE=f"{directory}/state")
        free.close()
        os.chmod(directory, 0o777)
        pg_ctl = shutil.which("pg_ctl") or max(glob.glob("/usr/lib/postgresql/*/bin/pg_ctl"))

        def control(*arguments):
            # PostgreSQL refuses to run as root.
            user = "nobody" if os.geteuid() == 0 else None
            subprocess.run([pg_ctl, "-D", "data", *arguments], cwd=directory, user=user, check=True, stdout=subprocess.DEVNULL)

        control("init", "-o", "-N -A trust -U postgres")
        control("start", "-l", "log", "-o", "-F -k .")
        try:
            yield
        finally:
            control("stop", "-m", "immediate")


def audit(binary, options, expected, out):
    """Returns whether the audit gave the expected result, and a description of that result."""
    with open(f"{out}.log", "w") as log:
        process = subprocess.run([binary, "audit", *options, "--out", out, "--format", "json"], stdout=subprocess.PIPE, stderr=log)
    if not process.stdout:
        return False, f"no result (exit code {process.returncode})"
    incidents = json.loads(process.stdout)["incidents"]
    failed = [it for it in incidents if it["status"] == "failed"]
    untested = [it["name"] for it in incidents if it["status"] == "inconclusive"]
    parts = [f"{label} {', '.join(names)}" for label, names in [("failed", [it["name"] for it in failed]), ("not tested", untested)] if names]
    messages = [failure["message"] for it in failed for failure in it["failures"]]
    is_right = any(it.startswith(expected) for it in messages) if expected else process.returncode == 0
    return is_right, "; ".join(parts) or "passed"


def trial(arguments, extra, index, seed):
    """Audits one case with its own database. Returns whether the result is right, and its row."""
    name, expected, options = CASES[index]
    with environment():
        line, start = [*options(), "--seed", seed, *extra], time.monotonic()
        is_right, result = audit(arguments.binary, line, expected, f"{arguments.out}/{re.sub('[ ,]+', '-', name)}-{seed}")
        right, seconds = "yes" if is_right else "NO", f"{time.monotonic() - start:.0f}"
        return is_right, dict(service=name, seed=seed, expected=expected or "passes", result=result, right=right, seconds=seconds)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--seeds", default="1,2,3")
    parser.add_argument("--only", default="")
    parser.add_argument("--jobs", type=int, default=1, help="audits at once; a JVM service needs about one core")
    parser.add_argument("--out", default=time.strftime("results/%Y%m%dT%H%M%S-applications"))
    own, extra = (sys.argv[1 : sys.argv.index("--")], sys.argv[sys.argv.index("--") + 1 :]) if "--" in sys.argv else (sys.argv[1:], [])
    arguments = parser.parse_args(own)
    os.makedirs(arguments.out, exist_ok=True)
    selected = [index for index, case in enumerate(CASES) if re.search(arguments.only, case[0])]
    # Listing the options builds the services, which parallel jobs must not do at once.
    with environment():
        for index in selected:
            CASES[index][2]()
    print("| Service | Seed | Expected | Result | Right | Seconds |\n|---|--:|---|---|---|--:|")
    scores = []
    with concurrent.futures.ProcessPoolExecutor(arguments.jobs) as pool:
        trials = [pool.submit(trial, arguments, extra, index, seed) for seed in arguments.seeds.split(",") for index in selected]
        for finished in concurrent.futures.as_completed(trials):
            is_right, row = finished.result()
            scores.append(is_right)
            print(f"| {' | '.join(row.values())} |", flush=True)
            record("applications", **row)
    print(f"\n{sum(scores)} of {len(scores)} right")
    return 0 if scores and all(scores) else 1


if __name__ == "__main__":
    sys.exit(main())
