#!/usr/bin/env bash
# Usage: ssh_cluster.sh DIR COMMAND...
#
# Runs COMMAND next to three machines, kafka-101 to kafka-103, each of which is a network namespace
# with an sshd and a built-in broker. `ssh -F DIR/ssh_config HOST` logs in. DIR/plimsoll is the binary.
# It requires root. Everything ends with COMMAND, because all of it is in a new PID namespace.
set -euo pipefail
if [ $$ != 1 ]; then exec unshare --net --mount --pid --fork --mount-proc --kill-child bash "$0" "$@"; fi
dir=$1
node="sh $(cd "$(dirname "$0")" && pwd)/existing_broker.sh $dir"

mount -t tmpfs none /run
mkdir /run/sshd
ssh-keygen -q -t ed25519 -N '' -f "$dir/key"
printf '%s\n' "HostKey $dir/key" "AuthorizedKeysFile $dir/key.pub" "StrictModes no" "PidFile none" >"$dir/sshd_config"
printf '%s\n' "IdentityFile $dir/key" "UserKnownHostsFile $dir/known_hosts" "BatchMode yes" >"$dir/ssh_config"
echo "* $(<"$dir/key.pub")" >"$dir/known_hosts"

ip link set lo up
ip link add lan type bridge
ip address add 10.77.0.1/24 dev lan
ip link set lan up
echo 10.77.0.1 >"$dir/controller"
$node 900 start 10.77.0.1
for id in 101 102 103; do
  echo "10.77.0.$id kafka-$id" >>"$dir/hosts"
  echo "kafka-$id" >"$dir/$id.host"
done
mount --bind "$dir/hosts" /etc/hosts
for id in 101 102 103; do
  ip netns add $id
  ip link add port$id master lan up type veth peer name eth0 netns $id
  ip -n $id address add 10.77.0.$id/24 dev eth0
  ip -n $id link set eth0 up
  ip -n $id link set lo up
  ip netns exec $id /usr/sbin/sshd -f "$dir/sshd_config" -E "$dir/$id.sshd.log"
  ip netns exec $id $node $id start 10.77.0.$id
done
"${@:2}"
