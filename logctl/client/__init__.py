"""The Kafka client: connections, routing of requests to brokers, and the capabilities of a cluster."""
