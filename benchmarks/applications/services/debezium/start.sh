#!/bin/bash
# Starts Debezium in a standalone Connect worker, whose files are in $STATE.
here=$(dirname "$0")
mkdir -p "$STATE" && cd "$STATE" || exit
sed "s/PGPORT/$PGPORT/" "$here/pg.properties" > pg.properties
cat > worker.properties <<END
bootstrap.servers=$KAFKA_BOOTSTRAP_SERVERS
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=false
value.converter.schemas.enable=false
offset.storage.file.filename=offsets.dat
offset.flush.interval.ms=1000
plugin.discovery=service_load
END
exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -cp "$here/target/dependency/*" \
    org.apache.kafka.connect.cli.ConnectStandalone worker.properties pg.properties
