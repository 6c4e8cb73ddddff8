# One node, a schema registry and Prometheus, without TLS or logins.
# Clients use localhost:9092 on the host, and kafka:19092 in other containers.
name: logctl-one-node

services:
  kafka:
    image: logctl
    ports: ["127.0.0.1:9092:9092"]
    volumes: ["kafka:/var/lib/kafka/data"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://kafka:19092
      CLUSTER_ID: bG9nY3RsLWNvbXBvc2UtMQ
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:9093
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LOG_DIRS: /var/lib/kafka/data
      KAFKA_METRICS_LISTENER: 0.0.0.0:9404
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
    healthcheck:
      test: /opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:19092 > /dev/null
      interval: 5s
      timeout: 10s
      retries: 12
    stop_grace_period: 1m

  registry:
    image: logctl
    command: >-
      logctl service registry run -b kafka:19092
      --host 0.0.0.0 --insecure --advertised-url http://registry:8081 --metrics-host 0.0.0.0 --metrics-port 9410
    ports: ["127.0.0.1:8081:8081"]
    depends_on: &nodes
      kafka: {condition: service_healthy}

  exporter:
    image: logctl
    command: logctl metrics run -b kafka:19092 --host 0.0.0.0 --insecure
    depends_on: *nodes

  # Writes the configuration and the alert rules of Prometheus, and exits.
  monitoring-files:
    image: logctl
    command: >-
      logctl metrics setup /var/lib/kafka/data --cluster compose
      --node kafka:9404 --exporter exporter:9308 --service registry:9410
    volumes: ["monitoring:/var/lib/kafka/data"]

  prometheus:
    image: prom/prometheus
    command: --config.file=/monitoring/prometheus.yml --storage.tsdb.path=/prometheus
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["monitoring:/monitoring:ro"]
    depends_on:
      monitoring-files: {condition: service_completed_successfully}

volumes:
  kafka:
  monitoring:
