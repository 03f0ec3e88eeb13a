# Downloads the jars of the stand-ins with Maven, and caches them.
# shellcheck shell=bash

cache=${PLIMSOLL_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/plimsoll}/stand-ins

# Prints a Maven project that depends on each GROUP:NAME:VERSION.
pom() {
  local artifact group name version
  echo "<project><modelVersion>4.0.0</modelVersion>"
  echo "<groupId>plimsoll</groupId><artifactId>stand-in</artifactId><version>1</version><dependencies>"
  for artifact; do
    IFS=: read -r group name version <<<"$artifact"
    echo "<dependency><groupId>$group</groupId><artifactId>$name</artifactId><version>$version</version></dependency>"
  done
  echo "</dependencies></project>"
}

fail_with_maven_log() { fail "Maven cannot download the jars: $(head -n 1 "$scratch/maven.log")"; }

# Copies the artifacts $2... and their dependencies into the new directory $1.
try_to_copy_jars() {
  # RocksDB is large and only Kafka Streams uses it. The others would be a second logging backend.
  local excluded=rocksdbjni,log4j,slf4j-log4j12,logback-classic,logback-core entry download
  entry=$cache/$(echo "${@:2}" "$excluded" | digest)
  if [[ ! -d $entry ]]; then
    mkdir -p "$cache"
    download=$(mktemp -d "$cache/download.XXXXXX")
    pom "${@:2}" >"$download/pom.xml"
    if ! mvn -B -q --strict-checksums -f "$download/pom.xml" dependency:copy-dependencies -DincludeScope=runtime \
      -DexcludeArtifactIds="$excluded" -DoutputDirectory=libs >"$scratch/maven.log" 2>&1; then
      rm -r "$download"
      return 1
    fi
    # If another build has filled the entry in the meantime, this copy is not needed.
    mv -T "$download" "$entry" 2>/dev/null || rm -r "$download"
  fi
  cp -rp "$entry/libs" "$1" || fail "cannot copy the jars from $entry"
}

# Copies the broker, the tools, Kafka Connect and a logging backend of Kafka $1 into the new directory $2.
copy_kafka_jars() {
  local version=$1 artifacts name
  artifacts=("org.apache.kafka:kafka-tools:$version")
  case $version in
    1.*) artifacts+=("org.apache.kafka:kafka_2.12:$version") ;;
    # The ZooKeeper of these releases does not work on Java 14 and later (ZOOKEEPER-3779).
    2.[0-3].*) artifacts+=("org.apache.kafka:kafka_2.12:$version" org.apache.zookeeper:zookeeper:3.4.10) ;;
    *) artifacts+=("org.apache.kafka:"{kafka_2.13,connect-runtime}":$version") ;;
  esac
  if ((${version%%.*} < 4)); then
    artifacts+=(org.slf4j:slf4j-{api,reload4j}:1.7.36)
  else
    for name in api core slf4j-impl 1.2-api; do
      artifacts+=("org.apache.logging.log4j:log4j-$name:2.25.3")
    done
  fi
  # MirrorMaker 2 is new in Kafka 2.4, and its jar cannot be downloaded for every later release.
  if ! try_to_copy_jars "$2" "${artifacts[@]}" "org.apache.kafka:connect-mirror:$version"; then
    grep -q 'connect-mirror:jar' "$scratch/maven.log" || fail_with_maven_log
    echo "Kafka $version: the stand-in has no MirrorMaker, because Maven did not find it" >&2
    try_to_copy_jars "$2" "${artifacts[@]}" || fail_with_maven_log
  fi
}

# Copies the jars of ZooKeeper $1 into the new directory $2. Its project leaves most of them to the distribution.
copy_zookeeper_jars() {
  local artifacts=("org.apache.zookeeper:zookeeper:$1" org.slf4j:slf4j-{api,reload4j}:1.7.36
    io.dropwizard.metrics:metrics-core:4.1.12.1 org.xerial.snappy:snappy-java:1.1.10.5 commons-cli:commons-cli:1.5.0
    org.eclipse.jetty:jetty-servlet:9.4.56.v20240826 com.fasterxml.jackson.core:jackson-databind:2.15.2)
  try_to_copy_jars "$2" "${artifacts[@]}" || fail_with_maven_log
}

# Gives the jars of Kafka $2 in the directory $1 the version $3, both in their names and in what the broker reports.
rename_to_confluent() {
  local libs=$1 kafka=$2 confluent=$3 jar
  mkdir -p "$scratch/kafka"
  printf 'version=%s\ncommitId=stand-in\n' "$confluent" >"$scratch/kafka/kafka-version.properties"
  for jar in "$libs"/{kafka,connect}*-"$kafka".jar; do
    [[ -e $jar ]] || continue
    if grep -qF kafka/kafka-version.properties "$jar"; then
      jar --update --file "$jar" -C "$scratch" kafka/kafka-version.properties
    fi
    mv "$jar" "${jar%"$kafka.jar"}$confluent.jar"
  done
}
