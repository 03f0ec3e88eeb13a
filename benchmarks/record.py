"""Appends the raw results of a benchmark to a CSV file in benchmarks/data, or in $PLIMSOLL_BENCH_DATA."""

import csv
import os
import subprocess
from pathlib import Path

BENCHMARKS = Path(__file__).resolve().parent


def commit():
    """Returns the commit of this checkout, or an empty string if there is none."""
    try:
        return subprocess.check_output(["git", "rev-parse", "--short=8", "HEAD"], cwd=BENCHMARKS, text=True).strip()
    except (OSError, subprocess.CalledProcessError):
        return ""


def record(name, **fields):
    """Appends one row to NAME.csv. None means not measured. The last column is for notes by hand."""
    path = Path(os.environ.get("PLIMSOLL_BENCH_DATA", BENCHMARKS / "data")) / f"{name}.csv"
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("a", newline="") as file:
        writer = csv.writer(file, lineterminator="\n")
        if file.tell() == 0:
            writer.writerow(["commit", *fields, "note"])
        values = [round(it, 3) if isinstance(it, float) else it for it in fields.values()]
        writer.writerow([commit(), *values, ""])
