"""Connectors of a Kafka Connect cluster, over its REST API."""
