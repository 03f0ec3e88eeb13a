# Sourced by the deployment checks. Each one runs in a temporary directory, with $PLIMSOLL on the PATH.
set -euo pipefail
repo=$(realpath "$(dirname "$0")/../..")
PLIMSOLL=$(realpath "${PLIMSOLL:-${CARGO_TARGET_DIR:-$repo/target}/debug/plimsoll}")
scratch=$(mktemp -d)
daemons=()

# A check can replace this.
clean_up() { :; }

finish() {
  local code=$?
  set +e
  [ "$code" = 0 ] || tail -n 20 "$scratch"/*.log "$scratch"/*.out >&2 2>/dev/null
  clean_up
  for pid in "${daemons[@]}"; do kill -KILL "$pid"; wait "$pid"; done 2>/dev/null
  cd / && rm -rf "$scratch"
  exit "$code"
}
trap finish EXIT

fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# daemon COMMAND...: runs it until the check ends.
daemon() {
  "$@" >>"$scratch/$(basename "$1").log" 2>&1 &
  daemons+=($!)
}

# eventually COMMAND...: waits until it succeeds.
eventually() {
  local deadline=$((SECONDS + 600))
  until "$@" >/dev/null 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting for: $*"
    sleep 0.2
  done
}

# exits_with CODE COMMAND...
exits_with() {
  local code=0
  "${@:2}" || code=$?
  [ "$code" = "$1" ] || fail "exit code $code instead of $1: ${*:2}"
}

# Starts the check again in new namespaces, which have no network and end with all their processes.
isolate_network() {
  if [ -z "${PLIMSOLL_ISOLATED:-}" ]; then
    rm -rf "$scratch"
    cd "$repo"
    PLIMSOLL=$PLIMSOLL PLIMSOLL_ISOLATED=1 exec unshare --net --uts --pid --fork --kill-child --mount-proc \
      bash ".ci/deploy/$(basename "$0")"
  fi
  ip link set lo up
}

cd "$scratch"
mkdir bin
ln -s "$PLIMSOLL" bin/plimsoll
export PATH=$scratch/bin:$repo/.deploy-tools/bin:$PATH
