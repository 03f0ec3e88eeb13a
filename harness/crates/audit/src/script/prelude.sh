#!/bin/sh
# Applies an audit's recommendations to a running Kafka cluster. It can be run again.
#
# Usage: sh recommended.sh HOST:PORT [TOPIC_REGEX]
# The commands are at the end. They need TOPIC_REGEX only if they use $topics.
# Kafka's tools must be on PATH. COMMAND_CONFIG names a file with TLS and SASL settings, and
# THROTTLE limits the copying of replicas, in bytes per second.
set -eu
bootstrap=${1:?pass the HOST:PORT of a broker}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Apache's distribution has kafka-topics.sh, and others have kafka-topics.
kafka() {
  tool=kafka-$1
  shift
  "$(command -v "$tool.sh" || echo "$tool")" --bootstrap-server "$bootstrap" \
    ${COMMAND_CONFIG:+--command-config "$COMMAND_CONFIG"} "$@"
}

# add_replicas COUNT TOPIC_REGEX: extends each partition that has fewer replicas, and waits for the
# copies. A new replica goes to the least loaded broker, in an unused rack if there is one.
add_replicas() {
  kafka broker-api-versions >"$work/brokers"
  kafka topics --describe >"$work/topics"
  awk -v count="$1" -v topics="^($2)\$" '
    function fail(reason) { print reason >"/dev/stderr"; exit 1 }
    $2 == "(id:" && $NF == "(" { rack[$3] = $5 }
    $3 != "Partition:" || $2 !~ topics { next }
    /Adding Replicas: [0-9]/ { fail($2 " is being reassigned; run this again when that has finished") }
    (size = split($8, ids, ",")) < count {
      for (replicas = $8; size < count; size++) {
        best = ""
        for (id in rack) {
          if (index("," replicas ",", "," id ",")) continue
          cost = load[id] + 0
          for (i in ids) if ((ids[i] in rack) && rack[ids[i]] == rack[id]) cost += 1e9
          if (best == "" || cost < lowest) { best = id; lowest = cost }
        }
        if (best == "") fail("fewer than " count " brokers are online")
        replicas = replicas "," best; ids[size + 1] = best; load[best]++
      }
      plan = plan (plan ? "," : "") "{\"topic\":\"" $2 "\",\"partition\":" $4 ",\"replicas\":[" replicas "]}"
    }
    END { if (plan) print "{\"version\":1,\"partitions\":[" plan "]}" }
  ' "$work/brokers" "$work/topics" >"$work/plan.json"
  [ -s "$work/plan.json" ] || return 0
  set -- reassign-partitions --reassignment-json-file "$work/plan.json"
  kafka "$@" --execute ${THROTTLE:+--throttle "$THROTTLE"}
  [ "${THROTTLE:-}" ] || set -- "$@" --preserve-throttles
  while :; do
    kafka "$@" --verify >"$work/status"
    grep -E 'in progress|rather than' "$work/status" || break
    sleep 2
  done
}

# replace_overrides OLD NEW: the setting of a broker or topic takes precedence over the default.
replace_overrides() {
  for type in brokers topics; do
    kafka configs --describe --entity-type $type >"$work/configs"
    for name in $(awk -v old="$1" '/ configs for / { name = /^Dynamic/ ? $5 : "" } $1 == old { print name }' "$work/configs"); do
      kafka configs --alter --entity-type $type --entity-name "$name" --add-config "$2"
    done
  done
}

# set_on_topics SETTING TOPIC_REGEX
set_on_topics() {
  kafka topics --list >"$work/topics"
  for name in $(grep -xE "$2" "$work/topics"); do
    kafka configs --alter --entity-type topics --entity-name "$name" --add-config "$1"
  done
}

