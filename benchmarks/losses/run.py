#!/usr/bin/env python3
"""Measures the time and memory to check a long run, with and without lost records.

Usage: benchmarks/losses/run.py BINARY [OPS...]

An op is one line of a history. The histories come from the simulator. With acks=1, its faults lose
about 5% of the acknowledged records, and with acks=all they lose none.
"""

import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from record import record

# The ops that the default workload records in one simulated second.
OPS_PER_SECOND = 917


def measure(*command):
    """Runs a command, and returns its verdict, its CPU seconds and its peak memory in MB."""
    with tempfile.TemporaryFile() as output:
        child = subprocess.Popen([*command, "--format", "json"], stdout=output, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(child.pid, 0)
        if status != 0:
            sys.exit(f"exit code {os.waitstatus_to_exitcode(status)}: {' '.join(command)}")
        output.seek(0)
        return json.load(output), usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 // 10**6


def main(binary, sizes):
    print("| Ops | acks | Acknowledged | Lost | `check` | Relative | `test`, with the simulation |")
    print("|--:|---|--:|--:|--:|--:|--:|")
    for ops in sizes:
        baseline = None
        for acks in ["all", "1"]:
            with tempfile.TemporaryDirectory() as out:
                options = f"--acks {acks} --fault-target leader --seed 3 --time-limit {ops // OPS_PER_SECOND}"
                run, run_seconds, run_mb = measure(binary, "test", "--simulate", *options.split(), "--out", out)
                verdict, seconds, mb = measure(binary, "check", f"{out}/latest", "--stream")
            acked, lost = verdict["acked"], verdict["lost_acked"]
            if lost != run["lost_acked"] or (lost > 0) != (acks == "1"):
                sys.exit(f"acks={acks}: the run lost {run['lost_acked']} records, and the check found {lost}")
            baseline = baseline or seconds
            print(
                f"| {ops:,} | {acks} | {acked:,} | {lost:,} | {seconds:.1f} s, {mb} MB "
                f"| {seconds / baseline:.1f} | {run_seconds:.0f} s, {run_mb} MB |",
                flush=True,
            )
            record("losses", ops=ops, acks=acks, acked=acked, lost=lost, check_cpu_s=seconds, check_mb=mb, test_cpu_s=run_seconds, test_mb=run_mb)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(sys.argv[1], [int(ops) for ops in sys.argv[2:]] or [10_000_000])
