# MirrorMaker 2 connectors on a Connect worker, registered by a one-shot service. Same topic names, with a filter.
# Build the image with ../build-kafka-image, and download the worker with:
#   mvn -f ../mirror-libs.xml dependency:copy-dependencies -DoutputDirectory=$PWD/mirror-libs
services:
  oslo:
    image: kafka-local
    hostname: oslo
    volumes:
    - oslo:/data
    environment:
      CLUSTER_ID: b3BlcmF0b3ItdHJpYWwtNw
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_LOG_DIRS: /data
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@oslo:9093
      KAFKA_LISTENERS: PLAINTEXT://oslo:9092,CONTROLLER://oslo:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
      KAFKA_INITIAL_BROKER_REGISTRATION_TIMEOUT_MS: 300000
  lyon:
    image: kafka-local
    hostname: lyon
    volumes:
    - lyon:/data
    environment:
      CLUSTER_ID: b3BlcmF0b3ItdHJpYWwtOA
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
      KAFKA_LOG_DIRS: /data
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@lyon:9093
      KAFKA_LISTENERS: PLAINTEXT://lyon:9092,CONTROLLER://lyon:9093
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 1
      KAFKA_INITIAL_BROKER_REGISTRATION_TIMEOUT_MS: 300000
  connect:
    image: kafka-local
    hostname: connect
    depends_on:
    - oslo
    - lyon
    restart: on-failure
    volumes:
    - ./mirror-libs:/mm:ro
    - ./worker.properties:/etc/worker.properties:ro
    command:
    - /opt/jre/bin/java
    - -Xmx384m
    - -XX:+UseSerialGC
    - -XX:TieredStopAtLevel=1
    - -cp
    - /mm/*
    - org.apache.kafka.connect.cli.ConnectDistributed
    - /etc/worker.properties
  register:
    image: kafka-local
    depends_on:
    - connect
    volumes:
    - ./connectors:/connectors:ro
    command:
    - sh
    - -c
    - for f in /connectors/*.json; do until busybox wget -q -O- --header Content-Type:application/json --post-data "$$(busybox cat $$f)" http://connect:8083/connectors; do busybox sleep 3; done; done
volumes:
  oslo: null
  lyon: null
