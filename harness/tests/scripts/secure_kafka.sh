#!/usr/bin/env bash
# Runs Apache Kafka on loopback with TLS, SASL and ACLs, and otherwise default settings.
#
#   secure_kafka.sh DIR start [NODES [SETTING=VALUE...]]   format and start 1 (default) to 3 nodes
#   secure_kafka.sh DIR stop [N]                           SIGTERM one node or all, and wait
#   secure_kafka.sh DIR kill [N]                           SIGKILL one node or all
#   secure_kafka.sh DIR up N | restart N                   start a node again, and wait until it serves
#   secure_kafka.sh DIR wipe N                             give a stopped node an empty disk
#   secure_kafka.sh DIR forget N                           remove the metadata log of a stopped node
#   secure_kafka.sh DIR admin COMMAND...                   run SecureKafkaAdmin.java as a super user
#
# DIR/bootstrap has the SASL_SSL address of node 1. DIR/bootstrap-{mtls,expired,plaintext} have its
# other listeners; every client of the plaintext listener is a super user. Node N is in rack rN, and
# its files are in DIR/N. The certificates are valid for `localhost` only.
#
#   DIR/{scram512,scram256,plain,oauth,mtls}.properties   alice: everything on topics and groups plimsoll*,
#                                                         Describe and DescribeConfigs on the cluster
#   DIR/describe.properties                               only Describe and DescribeConfigs, on everything
#   DIR/nobody.properties                                 no ACLs
#
# With DEDICATED_CONTROLLER=1, `start` adds node 4 as the only controller. Otherwise every node is one.
# KAFKA_LIBS is the directory of Kafka's jars; the default is plimsoll's cache for 4.4.0.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
certificates=$(cd "$here/../certificates" && pwd)
libs=${KAFKA_LIBS:-${XDG_CACHE_HOME:-$HOME/.cache}/plimsoll/kafka-4.4.0/libs}
mkdir -p "$1"
dir=$(cd "$1" && pwd)
java=(java -Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -cp "$libs/*")
security=org.apache.kafka.common.security
users=(alice describe nobody)

# port NODE LISTENER, where the listeners are numbered in the order of `listeners`.
port() { echo $(($(<"$dir/base-port") + 5 * ($1 - 1) + $2)); }

# Chooses ports below the ephemeral range, so that no client takes one while its node is down.
choose_ports() {
  while :; do
    local base=$((10000 + RANDOM % 1000 * 20)) offset
    for offset in {0..19}; do
      if (: <"/dev/tcp/127.0.0.1/$((base + offset))") 2>/dev/null; then continue 2; fi
    done
    echo $base >"$dir/base-port"
    return
  done
}

server_properties() {
  local n=$1 nodes=$2 voters=() roles=() bound=() i
  if ((n <= nodes)); then
    local listeners="SASL://HOST:$(port "$n" 0),MTLS://HOST:$(port "$n" 1),EXPIRED://HOST:$(port "$n" 2),INTERNAL://HOST:$(port "$n" 3)"
    roles+=(broker) bound+=("${listeners//HOST/127.0.0.1}")
    echo "advertised.listeners=${listeners//HOST/localhost}"
  fi
  for i in $(<"$dir/controllers"); do
    voters+=("$i@127.0.0.1:$(port "$i" 4)")
    if [ "$i" = "$n" ]; then roles+=(controller) bound+=("CONTROLLER://127.0.0.1:$(port "$n" 4)"); fi
  done
  cat <<END
process.roles=$(IFS=, && echo "${roles[*]}")
node.id=$n
broker.rack=r$n
log.dirs=$dir/$n/data
controller.quorum.voters=$(IFS=, && echo "${voters[*]}")
listeners=$(IFS=, && echo "${bound[*]}")
listener.security.protocol.map=SASL:SASL_SSL,MTLS:SSL,EXPIRED:SSL,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
inter.broker.listener.name=INTERNAL
controller.listener.names=CONTROLLER
ssl.keystore.type=PEM
ssl.keystore.location=$certificates/broker.pem
ssl.truststore.type=PEM
ssl.truststore.location=$certificates/ca.pem
ssl.principal.mapping.rules=RULE:^CN=(.*)\$/\$1/
listener.name.mtls.ssl.client.auth=required
listener.name.expired.ssl.keystore.location=$certificates/expired.pem
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER
listener.name.sasl.plain.sasl.jaas.config=$security.plain.PlainLoginModule required user_alice="alice-secret-43";
listener.name.sasl.scram-sha-256.sasl.jaas.config=$security.scram.ScramLoginModule required;
listener.name.sasl.scram-sha-512.sasl.jaas.config=$security.scram.ScramLoginModule required;
listener.name.sasl.oauthbearer.sasl.jaas.config=$security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="broker";
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
END
  if [ "$nodes" = 1 ]; then
    printf '%s=1\n' offsets.topic.replication.factor transaction.state.log.{replication.factor,min.isr}
  fi
  printf '%s\n' "${@:3}"
}

# sasl_properties MECHANISM MODULE OPTIONS TRUSTSTORE_EXTENSION TRUSTSTORE_TYPE
sasl_properties() {
  printf '%s\n' security.protocol=SASL_SSL "sasl.mechanism=$1" "sasl.jaas.config=$security.$2 required $3;" \
    "ssl.truststore.location=$certificates/ca.$4" "ssl.truststore.type=$5"
  [ "$5" = PEM ] || echo ssl.truststore.password=store-secret-41
}

login() { echo "username=\"$1\" password=\"$1-secret-43\""; }
base64url() { printf %s "$1" | base64 -w0 | tr '+/' '-_' | tr -d =; }

client_files() {
  local user scram=scram.ScramLoginModule
  sasl_properties SCRAM-SHA-512 $scram "$(login alice)" jks JKS >"$dir/scram512.properties"
  sasl_properties SCRAM-SHA-256 $scram "$(login alice)" p12 PKCS12 >"$dir/scram256.properties"
  sasl_properties PLAIN plain.PlainLoginModule "$(login alice)" pem PEM >"$dir/plain.properties"
  for user in describe nobody; do
    sasl_properties SCRAM-SHA-512 $scram "$(login $user)" pem PEM >"$dir/$user.properties"
  done
  local now=$EPOCHSECONDS
  printf %s "$(base64url '{"alg":"none"}').$(base64url "{\"sub\":\"alice\",\"iat\":$now,\"exp\":$((now + 86400))}")." >"$dir/token"
  sasl_properties OAUTHBEARER oauthbearer.OAuthBearerLoginModule "" pem PEM >"$dir/oauth.properties"
  echo "sasl.oauthbearer.token.endpoint.url=file://$dir/token" >>"$dir/oauth.properties"
  printf '%s\n' security.protocol=SSL "ssl.truststore.location=$certificates/ca.jks" \
    "ssl.keystore.location=$certificates/client.jks" ssl.keystore.password=store-secret-41 \
    ssl.key.password=key-secret-42 >"$dir/mtls.properties"
  local listener=0 name
  for name in bootstrap bootstrap-{mtls,expired,plaintext}; do
    echo "localhost:$(port 1 $listener)" >"$dir/$name"
    listener=$((listener + 1))
  done
}

format() {
  local scram=() user
  for user in "${users[@]}"; do scram+=(--add-scram "SCRAM-SHA-512=[name=$user,password=$user-secret-43]"); done
  "${java[@]}" kafka.tools.StorageTool format --cluster-id "$(<"$dir/cluster-id")" --config "$dir/$1/server.properties" \
    "${scram[@]}" --add-scram "SCRAM-SHA-256=[name=alice,password=alice-secret-43]" >"$dir/$1/format.log" 2>&1 ||
    { cat "$dir/$1/format.log" >&2 && return 1; }
}

launch() {
  [ ! -e "$dir/$1/log" ] || cat "$dir/$1/log" >>"$dir/$1/earlier.log"
  : >"$dir/$1/log"
  setsid "${java[@]}" kafka.Kafka "$dir/$1/server.properties" </dev/null >>"$dir/$1/log" 2>&1 &
  echo $! >"$dir/$1/pid"
}

# A zombie has no command line, and a reused process id has another one.
is_running() { [ -e "$dir/$1/pid" ] && grep -qsF "$dir/$1/server.properties" "/proc/$(<"$dir/$1/pid")/cmdline"; }

await() {
  local deadline=$((SECONDS + 240))
  until grep -q 'Kafka Server started' "$dir/$1/log"; do
    sleep 0.2
    if ! kill -0 "$(<"$dir/$1/pid")" 2>/dev/null || ((SECONDS > deadline)); then
      echo "node $1 did not start:" >&2
      tail -20 "$dir/$1/log" >&2
      return 1
    fi
  done
}

all_nodes() { seq "$(<"$dir/nodes")" | sort -u - "$dir/controllers"; }

signal() {
  local n nodes=${2:-$(all_nodes)}
  for n in $nodes; do if is_running "$n"; then kill "-$1" "$(<"$dir/$n/pid")"; fi; done
  for n in $nodes; do while is_running "$n"; do sleep 0.1; done; done
}

admin() {
  local addresses=() n
  for n in $(seq "$(<"$dir/nodes")"); do addresses+=("127.0.0.1:$(port "$n" 3)"); done
  "${java[@]}" -Dorg.slf4j.simpleLogger.defaultLogLevel=error "$here/SecureKafkaAdmin.java" "$(IFS=, && echo "${addresses[*]}")" "$@"
}

start() {
  local nodes=${1:-1} n
  [ ! -e "$dir/nodes" ] || { echo "$dir already has a cluster" >&2 && return 1; }
  echo "$nodes" >"$dir/nodes"
  if [ -n "${DEDICATED_CONTROLLER:-}" ]; then echo 4; else seq "$nodes"; fi >"$dir/controllers"
  base64url "id$(head -c 7 /dev/urandom | od -An -tx1 | tr -d ' ')" >"$dir/cluster-id"
  choose_ports
  client_files
  for n in $(all_nodes); do
    mkdir "$dir/$n"
    server_properties "$n" "$nodes" "${@:2}" >"$dir/$n/server.properties"
    format "$n"
  done
  for n in $(all_nodes); do launch "$n"; done
  for n in $(all_nodes); do await "$n"; done
  admin allow alice:ALL:{TOPIC,GROUP,TRANSACTIONAL_ID}:plimsoll {alice,describe}:{DESCRIBE,DESCRIBE_CONFIGS}:CLUSTER:kafka-cluster \
    describe:{DESCRIBE,DESCRIBE_CONFIGS}:TOPIC:\*
}

case $2 in
start) start "${@:3}" ;;
stop) signal TERM "${3:-}" ;;
kill) signal KILL "${3:-}" ;;
up) launch "$3" && await "$3" ;;
restart) signal TERM "$3" && launch "$3" && await "$3" ;;
wipe) rm -r "${dir:?}/$3/data" && format "$3" ;;
forget) rm -r "${dir:?}/$3/data/__cluster_metadata-0" ;;
admin) admin "${@:3}" ;;
*) echo "unknown command $2; see the top of $0" >&2 && exit 64 ;;
esac
