#!/usr/bin/env python3
"""Gives a soak only the affected version of each published bug, and prints the time to its finding.

Usage: benchmarks/blind/run.py BINARY [--set SET] [--seed N] [--limit SECONDS] [--only REGEX] [--mode MODE] [--out DIR]

The set is `developed` (the bugs that the soak was developed against) or `storage` (those drawn in
storage-bugs.csv). Each set has its own score and its own file in benchmarks/data. A person must confirm
a match in the set `storage`, as storage.py describes, so its soaks always use their whole time.

The mode is `affected`, `fixed` (the version or setting without the bug, which must not have the
finding) or `random` (the affected version under the random faults of `plimsoll test`). It needs Java 17,
Maven, Go, pip, FUSE and a binary with the `nats` feature. Downloads do not count as search time.
"""

import argparse
import json
import re
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

import storage

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from record import record

# Any cause, in a run without a storage fault.
UNDAMAGED = r"\.(?!power-loss|disk-loss)[^.]+$"
# The name, the affected options, the signature of the finding, and the options without the bug.
BUGS = [
    ("KAFKA-6361", "--system kafka:1.1.0", r"divergent-replicas\.log" + UNDAMAGED, "--system kafka:2.8.2"),
    ("KAFKA-7128", "--system kafka:1.1.0", r"lost-write\.log" + UNDAMAGED, "--system kafka:2.8.2"),
    ("KIP-966", "--system kafka --elr=false", r"permitted-loss-one-node\.log\.power-loss", "--system kafka --elr=true"),
    ("Unsynced tail", "--system kafka-zookeeper:3.4.0", r"permitted-loss-one-node\.log\.power-loss", "--system kafka-zookeeper:3.4.0 --flush batch"),
    # A late EndTxn tears the next transaction only if one commits and the other aborts.
    ("KAFKA-17754", "--system kafka:3.8.0", r"(torn-transaction|precommitted-read)\.txn", "--system kafka"),
    ("KIP-890", "--system kafka:3.5.2", r"hanging-transaction\.txn", "--system kafka:3.6.2"),
    ("KAFKA-17582", "--system kafka:3.8.0", r"lost-input\.txn\.skipped-after-abort", None),
    ("KAFKA-14196", "--client java:3.2.1", r"redelivery\.group", "--client java:3.2.3"),
    ("franz-go #1217", "--client franz-go:1.20.6", r"lost-write\.log\.[^.]+\.franz-go$", "--client franz-go"),
    ("librdkafka #4953", "--client confluent-kafka:2.16.2", r"duplicate\.log\.[^.]+\.confluent-kafka$", None),
    ("librdkafka #5511", "--system kafka --client confluent-kafka:2.16.2", r"blocked-client\.txn", "--system kafka --client confluent-kafka:2.8.2"),
    ("nats-server #6888", "--system nats:2.10.22", r"lost-write\.log" + UNDAMAGED, "--system nats:2.10.23"),
    ("nats-server #7564", "--system nats:2.12.1", r"(permitted-loss-several-nodes|lost-write)\.log\b.*\.power-loss", "--system nats:2.12.1 --flush batch"),
    ("nats-server #7549", "--system nats:2.12.1", r"divergent-replicas\.log\.[^.]+\.corruption", None),
    ("Compaction", "--system kafka", r"resurrected-key\.txn", None),
]
# What else a run must show. A loss with acks=1, or with a full ISR, has another cause.
CONDITIONS = {
    "KAFKA-7128": lambda run: "acks=1" not in run.get("needs", []),
    "KIP-966": lambda run: "last-replica-lost" in run.get("situations", []) and spares_the_followers(run),
    **storage.CONDITIONS,
}
# The bugs of each set, and the name of its file in benchmarks/data.
SETS = {"developed": (BUGS, "blind"), "storage": (storage.BUGS, "blind-storage")}


def spares_the_followers(run):
    """Whether the last replica lost power after the others had left without a crash, which keeps them eligible."""
    parts = run.get("plan", {}).get("parts", [])
    return any(part["label"].startswith("last-replica power") and "kill" not in part["needs"] for part in parts)


def findings(out, condition=bool):
    """Yields the time, the signatures and the directory of each run with a finding. The directory may be None."""
    log = out / "latest" / "runs.jsonl"
    lines = log.read_text().splitlines(keepends=True) if log.exists() else []
    for run in (json.loads(line) for line in lines if line.endswith("\n")):
        run["path"] = log.parent / run["dir"] if "dir" in run else None
        if run.get("signatures") and condition(run):
            yield run["at_ms"] / 1000, run["signatures"], run["path"]


def matches(out, name, pattern):
    """Yields the time and the directory of each run that shows the bug."""
    for at, signatures, path in findings(out, CONDITIONS.get(name, bool)):
        if any(re.match(pattern, it) for it in signatures):
            yield at, path


def first_hit(out, name, pattern):
    return next((at for at, _ in matches(out, name, pattern)), None)


def other_findings(out, bugs, is_reviewed):
    """Returns the first signatures that are not those of `bugs`."""
    if is_reviewed:
        # Many bugs share these patterns, so only the run tells whether a signature is another finding.
        matched = {path for bug in bugs for _, path in matches(out, *bug)}
        return {it[0] for _, it, path in findings(out) if path not in matched}
    return {it[0] for _, it, _ in findings(out) if not any(re.match(pattern, it[0]) for _, pattern in bugs)}


def download(binary, options, out):
    """Fills the cache with a short run. On Kafka, a soak also uses the Java client unless another is named."""
    is_java = "kafka" in options and "--client" not in options and "kafka:1." not in options
    short = "--nodes 1 --replication-factor 1 --faults none --time-limit 1" + " --client java" * is_java
    with open(f"{out}-download.log", "w") as log:
        run = subprocess.run([binary, "test", *options.split(), *short.split(), "--out", f"{out}-download"], stdout=log, stderr=log)
    # Any verdict shows that the subject started.
    if run.returncode not in (0, 1, 2):
        sys.exit(f"the subject did not start; see {out}-download.log")


def random_faults(pattern):
    """Returns the options of a plain test. It is told the bug's workload, because the default one could not show it."""
    workload = re.search(r"\\\.(log|group|txn)", pattern)
    return ["--time-limit", "60", "--workload", workload[1] if workload else "log"]


def soak(command, out, bugs, limit, is_reviewed):
    """Runs one soak until it has found all its bugs, or its time is up. One that is reviewed ends by itself."""
    # The default limit could delete the brokers' logs before they are read.
    disk = ["--max-disk", "10GB"] if is_reviewed else []
    with open(f"{out}.log", "w") as log:
        process = subprocess.Popen([*command, *disk, "--fail-on-known", "--time-budget", f"{limit}s", "--out", out], stdout=log, stderr=log)
    if is_reviewed:
        process.wait()
        return
    deadline = time.monotonic() + limit
    while process.poll() is None and time.monotonic() < deadline and None in (first_hit(out, *bug) for bug in bugs):
        time.sleep(1)
    process.send_signal(signal.SIGINT)
    process.wait()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--set", choices=SETS, default="developed")
    parser.add_argument("--seed", default="1")
    parser.add_argument("--limit", type=int, default=1200)
    parser.add_argument("--only", default="")
    parser.add_argument("--mode", choices=["affected", "fixed", "random"], default="affected")
    parser.add_argument("--out", type=Path, default=time.strftime("results/%Y%m%dT%H%M%S-blind"))
    arguments = parser.parse_args()
    arguments.out.mkdir(parents=True, exist_ok=True)
    bugs_of_set, data_name = SETS[arguments.set]
    is_reviewed = arguments.set == "storage"
    # Bugs with the same options share a soak, because the soak is told nothing else.
    subjects = {}
    for name, affected, pattern, fixed in bugs_of_set:
        options = fixed if arguments.mode == "fixed" else affected
        if options and re.search(arguments.only, name):
            subjects.setdefault(options, []).append((name, pattern))
    if not subjects:
        sys.exit(f"no bug of the set {arguments.set} matches --only and has the mode {arguments.mode}")
    print("| Bug | Options | Found after | Other findings |\n|---|---|--:|---|")
    times, to_confirm = [], []
    for options, bugs in subjects.items():
        out = arguments.out / re.sub(r"[^\w.]+", "-", options).strip("-")
        extra = random_faults(bugs[0][1]) if arguments.mode == "random" else []
        download(arguments.binary, options, out)
        soak([arguments.binary, "soak", *options.split(), *extra, "--seed", arguments.seed], out, bugs, arguments.limit, is_reviewed)
        if not (out / "latest" / "runs.jsonl").exists():
            sys.exit(f"the soak did not start; see {out}.log")
        others = other_findings(out, bugs, is_reviewed)
        for bug in bugs:
            times.append(first_hit(out, *bug))
            if is_reviewed:
                to_confirm += [f"Confirm {bug[0]} at {at:.0f} s: {path}" for at, path in matches(out, *bug)]
            found = "not found" if times[-1] is None else f"{times[-1]:.0f} s"
            print(f"| {bug[0]} | `{options}` | {found} | {', '.join(sorted(others))} |", flush=True)
            record(
                data_name, bug=bug[0], options=options, mode=arguments.mode, seed=arguments.seed, limit_s=arguments.limit,
                found=json.dumps(times[-1] is not None), found_after_s=times[-1], other_findings=" ".join(sorted(others)),
            )  # fmt: skip
    hits = [it for it in times if it is not None]
    median = statistics.median(float("inf") if it is None else it for it in times)
    print(f"\n{len(hits)} of {len(times)} found; median {'over the limit' if median == float('inf') else f'{median:.0f} s'}")
    for line in to_confirm:
        print(line)


if __name__ == "__main__":
    main()
