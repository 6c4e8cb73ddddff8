"""The Kafka client: connections, routing of requests to brokers, producer, consumer and group member."""
