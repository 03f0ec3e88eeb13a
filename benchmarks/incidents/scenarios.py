#!/usr/bin/env python3
"""Records plimsoll's default figures for the incidents that run.py measures without it.

Usage: scenarios.py BINARY [INCIDENT...]
"""

import json
import subprocess
import sys
import tempfile

from run import planned_incidents, record


def downtime(figure):
    """Returns a downtime in seconds, or its kind if it has no length."""
    return figure["ms"] / 1000 if "ms" in figure else figure["kind"]


def measure(binary, incident, acks):
    with tempfile.TemporaryDirectory() as out:
        command = [binary, "scenario", incident, "kafka", "--acks", acks, "--out", out, "--format", "json"]
        verdict = json.loads(subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout)
    figures = verdict["figures"]
    result = {
        "acknowledged": verdict["acked"],
        "lost": verdict["lost_acked"],
        "lost_s": verdict["lost_ms"] / 1000,
        "loss_kind": figures["loss"]["kind"],
        "lost_per_s": figures["loss"].get("records_per_s"),
        "at_risk": verdict.get("records_at_risk", {}).get("typical"),
        "write_downtime_s": downtime(figures["write_downtime"]),
        "read_downtime_s": downtime(figures["read_downtime"]),
    }
    print(incident, f"acks={acks}", result, flush=True)
    record("incident-scenarios", incident=incident, acks=acks, **result)


def main():
    for incident in planned_incidents(__doc__):
        for acks in ["1", "all"]:
            measure(sys.argv[1], incident, acks)


if __name__ == "__main__":
    main()
