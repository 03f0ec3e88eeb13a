# Three brokers with ZooKeeper, which assigns their ids. Each broker has different ports and keeps its
# data in a bind mount. A one-shot container writes ZooKeeper's configuration.
# The image needs Kafka 3.9 or earlier: build-kafka-image DIR kafka-zookeeper-local
x-image: &image ${KAFKA_IMAGE:-kafka-zookeeper-local}
x-settings: &settings
  KAFKA_ZOOKEEPER_CONNECT: zookeeper:2181
  KAFKA_INTER_BROKER_LISTENER_NAME: DOCKER
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: DOCKER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_LOG_DIRS: /var/lib/kafka/data
services:
  configure:
    image: *image
    command: [sh, -c, "printf 'dataDir=/tmp/zk\\nclientPort=2181\\nadmin.enableServer=false\\n' >/conf/zoo.cfg"]
    volumes: ["./state/conf:/conf"]
  zookeeper:
    image: *image
    command: /opt/jre/bin/java -Xmx128m -cp /opt/kafka/libs/* org.apache.zookeeper.server.quorum.QuorumPeerMain /conf/zoo.cfg
    volumes: ["./state/conf:/conf:ro"]
    depends_on:
      configure: {condition: service_completed_successfully}
  kafka1:
    image: *image
    depends_on: [zookeeper]
    ports: ["127.0.0.1:18091:18091"]
    volumes: ["./state/kafka1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_LISTENERS: DOCKER://:28091,HOST://:18091
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka1:28091,HOST://localhost:18091
  kafka2:
    image: *image
    depends_on: [zookeeper]
    ports: ["127.0.0.1:18092:18092"]
    volumes: ["./state/kafka2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_LISTENERS: DOCKER://:28092,HOST://:18092
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka2:28092,HOST://localhost:18092
  kafka3:
    image: *image
    depends_on: [zookeeper]
    ports: ["127.0.0.1:18093:18093"]
    volumes: ["./state/kafka3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_LISTENERS: DOCKER://:28093,HOST://:18093
      KAFKA_ADVERTISED_LISTENERS: DOCKER://kafka3:28093,HOST://localhost:18093
