"""What counts as finding each bug that was drawn in storage-bugs.csv. It was written before their soaks ran.
Only the pattern for KAFKA-16452 was corrected later. It matches no run of that trial either.

This file describes the bugs, so whoever writes the soak's profiles does not read it before the trial.

A bug is found if one run of its soak meets all three rules:

1. The run has a signature that matches the bug's pattern. An error in a broker's log is not enough, and
   neither is an inconclusive run without a signature, because the soak makes no finding of them.
2. The soak kept the run's directory, and the brokers' logs in it meet the bug's condition.
3. A person has read that run, and confirms what the condition's docstring lists under "Confirm". The logged
   error must also belong to this run, because runs that share a cluster share its logs.

The script checks the first two rules. The third can reject a match, but never add one.
"""

import csv
import re
from pathlib import Path

# A node or the cluster does not return to service, in any workload.
OUTAGE = r"(failed-restart|not-recovered|stalled-producer|stalled-consumers)\."
# Anything but a loss that the settings permit.
FORBIDDEN_OR_OUTAGE = r"(?!permitted-loss)"
# Leads from the name of an exception to any frame of its stack.
TO_FRAME = r".*\n(?:\s+at .*\n)*?\s+at .*"


def broker_logs(run):
    """Returns the log of each node, or none if the run's directory was not kept."""
    files = run["path"].glob("nodes/*/broker.log") if run.get("path") else []
    return [file.read_text(errors="replace") for file in files]


def has_logged(run, pattern):
    return any(re.search(pattern, log) for log in broker_logs(run))


def high_watermark_is_below_local_log(run):
    """Whether a broker with tiered storage failed to look up its high watermark in its local log.

    Confirm: that broker led the partition that did not recover. Any fault may have left its checkpoint behind.
    """
    # Kafka logs this exception without its stack.
    error = r"OffsetOutOfRangeException: Received request for offset \d+ .* only have log segments upto"
    return "tiered-storage=true" in run.get("needs", []) and has_logged(run, error)


def stray_check_lacks_topic_id(run):
    """Whether the check for stray replicas threw. A partition.metadata that cannot be parsed is another failure.

    Confirm: that broker is the one that did not return, and it failed in this way on its last start.
    """
    return has_logged(run, rf"RuntimeException: The log dir .* does not have a topic ID{TO_FRAME}(findStrayReplicas|isStrayKraftReplica)")


def removed_voter_has_no_leader(run):
    """Whether a controller ended without a leader, and as a voter of its own log but not of the newest voter set.

    Confirm: it was running and connected, the other voters had a leader, and the outage follows from its state.
    """
    newest_offset, newest_voters, leaderless_voters = -1, set(), set()
    for log in broker_logs(run):
        voter_sets = re.findall(r"Latest set of voters is (.*) at offset (-?\d+)", log)
        states = re.findall(r"\[RaftManager id=(\d+)\] Completed transition to (\w+)", log)
        if not voter_sets or not states:
            continue
        (voter_set, offset), (node, state) = voter_sets[-1], states[-1]
        voters = set(re.findall(r"ReplicaKey\(id=(\d+)", voter_set))
        if int(offset) > newest_offset:
            newest_offset, newest_voters = int(offset), voters
        if node in voters and state.startswith(("Unattached", "Candidate")):
            leaderless_voters.add(node)
    return bool(newest_voters and leaderless_voters - newest_voters)


def flush_after_move_fails_directory(run):
    """Whether the flush of a moved replica met a closed file, and took a directory offline that was online.

    Confirm: the flush failed within seconds of the move, no fault was active on that directory, and the
    partition that did not recover has a replica in it.
    """
    flush = r"Error while flushing log for (\S+) in dir (\S+) .*\n.*(?:ClosedChannel|AsynchronousClose)Exception"
    # A restart brings the directories back online.
    processes = (process for log in broker_logs(run) for process in log.split("Registered signal handlers"))
    for process in processes:
        for error in re.finditer(flush, process):
            partition, directory = error.groups()
            has_moved = f"successfully replaced with the future replica for {partition}\n" in process
            offline_at = process.find(f"Stopping serving replicas in dir {directory} ")
            if has_moved and offline_at > error.start():
                return True
    return False


def snapshot_is_above_high_watermark(run):
    """Whether a node tried to snapshot metadata that was not committed.

    Confirm: it had just read more than 8 MiB of metadata, no fault had shortened its metadata log or that of
    the leader, and the finding follows from that node's state.
    """
    return has_logged(run, r"Cannot create a snapshot with an id .* greater than the high-watermark")


def snapshot_error_is_not_sent(run):
    """Whether the leader failed to serialize a FetchSnapshot response, and a node got the resulting error repeatedly.

    Confirm: that node is the one that did not recover.
    """
    is_repeated = any(log.count("UNKNOWN_SERVER_ERROR in FETCH_SNAPSHOT response") > 1 for log in broker_logs(run))
    return is_repeated and has_logged(run, rf"NullPointerException{TO_FRAME}FetchSnapshotResponse")


# The signature of each bug's finding, and what else its run must show.
CRITERIA = {
    "KAFKA-16452": (OUTAGE, high_watermark_is_below_local_log),
    "KAFKA-16814": (OUTAGE, stray_check_lacks_topic_id),
    "KAFKA-17030": (OUTAGE, removed_voter_has_no_leader),
    "KAFKA-19571": (OUTAGE, flush_after_move_fails_directory),
    "KAFKA-21234": (FORBIDDEN_OR_OUTAGE, snapshot_is_above_high_watermark),
    "KAFKA-21908": (OUTAGE, snapshot_error_is_not_sent),
}


def drawn_bugs():
    """Yields the drawn bugs in the form of `BUGS` in run.py."""
    with Path(__file__).with_name("storage-bugs.csv").open(newline="") as file:
        for row in csv.DictReader(file):
            if row["drawn"] == "yes":
                fixed = None if "not yet released" in row["fixed"] else f"--system kafka:{row['fixed']}"
                yield row["ticket"], f"--system kafka:{row['affected']}", CRITERIA[row["ticket"]][0], fixed


BUGS = list(drawn_bugs())
CONDITIONS = {name: condition for name, (_, condition) in CRITERIA.items()}
