# Runs $recommended on a disposable cluster, and then writes what the cluster reports to state.txt, one
# `TOPIC NAME VALUE` per line. Arguments: the bootstrap servers, and a topic that a group has read.
set -eu
unset COMMAND_CONFIG THROTTLE
bootstrap=$1 topic=$2
kafka() { tool=kafka-$1.sh; shift; "$tool" --bootstrap-server "$bootstrap" "$@"; }
commits() {
  kafka consumer-groups --describe --all-groups |
    awk -v topic="$topic" '$2 == topic && $4 ~ /^[0-9]+$/ { print $1, $3, $4, $5 }' | sort
}

# The test's topic overrides the defaults, so this one shows what other topics inherit.
kafka topics --create --topic plimsoll-defaults
# The id is unknown, but the search for its coordinator creates the transaction log.
kafka transactions describe --transactional-id plimsoll >/dev/null 2>&1 || true
commits >commits.txt
[ -s commits.txt ] || { echo "no group has committed an offset for $topic"; exit 1; }

sh "$recommended" "$bootstrap" "$topic"

commits | cmp -s - commits.txt || { echo "the committed offsets or log end offsets changed"; exit 1; }
kafka topics --describe >described.txt
kafka configs --describe --all --entity-type topics >>described.txt
if grep -q '^kafka features' "$recommended"; then kafka features describe >>described.txt; fi
awk '$3 == "Partition:" { print $2, "in-sync-replicas", split($10, ids, ",") }
  /^All configs for topic/ { topic = $5 }
  /^  [a-z.]+=/ { sub(/=/, " "); print topic, $1, $2 }
  $1 == "Feature:" { print "cluster", $2, $8 }' described.txt | sort -u >state.txt
