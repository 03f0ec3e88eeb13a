#!/bin/sh
# Controls one node of a built-in cluster that outlives its caller, as a service manager would.
#
#   existing_broker.sh DIR ID start [ADDRESS]   start the node unless it runs; ADDRESS is remembered
#   existing_broker.sh DIR ID TERM|KILL         send the signal, and wait until the node has exited
#   existing_broker.sh DIR ID STOP|CONT         send the signal
#
# DIR/plimsoll is the binary. DIR/controller has the address of node 900, the only controller.
# DIR/ID.host, if it exists, has the name that the node advertises.
set -eu
dir=$1 id=$2 node=$1/$2

# A zombie has no command line.
is_running() { [ -e "$node.pid" ] && grep -qsF "$node.data" "/proc/$(cat "$node.pid")/cmdline"; }

case $3 in
start)
  [ $# = 3 ] || echo "$4" >"$node.address"
  if is_running; then exit 0; fi
  address=$(cat "$node.address")
  role=broker
  [ "$id" != 900 ] || role=controller
  setsid "$dir/plimsoll" broker --node-id "$id" --roles $role --data-dir "$node.data" --min-insync 2 \
    --listen "$address:9092" --replication-listen "$address:9093" --controller-listen "$address:9094" \
    --admin-listen "$address:9095" --advertise "$(cat "$node.host" 2>/dev/null || echo "$address"):9092" \
    --controllers "900@$(cat "$dir/controller"):9094" </dev/null >>"$node.log" 2>&1 &
  echo $! >"$node.pid"
  ;;
TERM | KILL)
  if is_running; then kill "-$3" "$(cat "$node.pid")"; fi
  while is_running; do sleep 0.02; done
  ;;
*) kill "-$3" "$(cat "$node.pid")" ;;
esac
