#!/usr/bin/env python3
"""Audits services with known bugs and their correct twins, and prints the score.

Usage: benchmarks/applications/run.py BINARY [--seeds 1,2,3] [--only REGEX] [--jobs N] [--out DIR] [-- AUDIT OPTIONS]

It needs Python's venv module, Java 17, Maven, Go, Node, curl, micromamba and PostgreSQL. The options of each service describe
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
from cases import CASES, SERVICES
from record import record


@contextlib.contextmanager
def partner_api():
    """Starts a webhook and schema registry, and names its port in the environment."""
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        os.environ["PARTNER_PORT"] = port = str(free.getsockname()[1])
    with subprocess.Popen([sys.executable, SERVICES / "python/partner_api.py", port]) as server:
        try:
            while subprocess.run(["curl", "-s", f"http://127.0.0.1:{port}/ids"]).returncode != 0:
                assert server.poll() is None, "partner_api.py has exited"
                time.sleep(0.1)
            yield
        finally:
            server.terminate()


@contextlib.contextmanager
def environment():
    """Starts disposable dependencies, and names them and a state directory in the environment."""
    with partner_api(), tempfile.TemporaryDirectory() as directory, socket.socket() as free:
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
        control("start", "-l", "log", "-o", "-F -k . -c wal_level=logical")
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
    result = json.loads(process.stdout)
    names = lambda valid: [it["name"] for it in result["incidents"] if it["valid"] == valid and it["name"] not in hypothetical]
    # What would happen if the input had tombstones, for example, counts only for a service whose options say that it has.
    hypothetical = [it["name"] for it in result["incidents"] if it.get("depends_on_input")]
    causes = [it["example"]["kind"] for it in result.get("findings", []) if it["incidents"] != hypothetical]
    lists = [("causes", causes), ("failed", names(False)), ("not tested", names("unknown"))]
    parts = [f"{label} {', '.join(items)}" for label, items in lists if items]
    is_right = bool(causes) and set(causes) <= set(expected.split()) if expected else process.returncode == 0
    return is_right, "; ".join(parts) or "passed"


def audit_case(arguments, extra, index, seed):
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
        audits = [pool.submit(audit_case, arguments, extra, index, seed) for seed in arguments.seeds.split(",") for index in selected]
        for finished in concurrent.futures.as_completed(audits):
            is_right, row = finished.result()
            scores.append(is_right)
            print(f"| {' | '.join(row.values())} |", flush=True)
            record("applications", **row)
    print(f"\n{sum(scores)} of {len(scores)} right")
    return 0 if scores and all(scores) else 1


if __name__ == "__main__":
    sys.exit(main())
