# Three nodes, a schema registry and Prometheus, without TLS or logins.
# Clients use localhost:29092 on the host, and kafka-1:19092 in other containers.
name: logctl-three-nodes

x-node: &node
  image: logctl
  healthcheck:
    test: /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:19092 > /dev/null
    interval: 5s
    timeout: 10s
    retries: 12
  stop_grace_period: 1m

x-settings: &settings
  CLUSTER_ID: bG9nY3RsLWNvbXBvc2UtMQ
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_METRICS_LISTENER: 0.0.0.0:9404
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2

services:
  kafka-1:
    <<: *node
    ports: ["127.0.0.1:29092:9092"]
    volumes: ["kafka-1:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:29092,INTERNAL://kafka-1:19092

  kafka-2:
    <<: *node
    ports: ["127.0.0.1:39092:9092"]
    volumes: ["kafka-2:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:39092,INTERNAL://kafka-2:19092

  kafka-3:
    <<: *node
    ports: ["127.0.0.1:49092:9092"]
    volumes: ["kafka-3:/var/lib/kafka/data"]
    environment:
      <<: *settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:49092,INTERNAL://kafka-3:19092

  registry:
    image: logctl
    command: >-
      logctl service registry run -b kafka-1:19092,kafka-2:19092,kafka-3:19092
      --host 0.0.0.0 --insecure --advertised-url http://registry:8081 --metrics-host 0.0.0.0 --metrics-port 9410
    ports: ["127.0.0.1:8081:8081"]
    depends_on: &nodes
      kafka-1: {condition: service_healthy}
      kafka-2: {condition: service_healthy}
      kafka-3: {condition: service_healthy}

  exporter:
    image: logctl
    command: logctl metrics run -b kafka-1:19092,kafka-2:19092,kafka-3:19092 --host 0.0.0.0 --insecure
    depends_on: *nodes

  # Writes the configuration and the alert rules of Prometheus, and exits.
  monitoring-files:
    image: logctl
    command: >-
      logctl metrics setup /var/lib/kafka/data --cluster compose
      --node kafka-1:9404,kafka-2:9404,kafka-3:9404 --exporter exporter:9308 --service registry:9410
    volumes: ["monitoring:/var/lib/kafka/data"]

  prometheus:
    image: prom/prometheus
    command: --config.file=/monitoring/prometheus.yml --storage.tsdb.path=/prometheus
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["monitoring:/monitoring:ro"]
    depends_on:
      monitoring-files: {condition: service_completed_successfully}

volumes:
  kafka-1:
  kafka-2:
  kafka-3:
  monitoring:
