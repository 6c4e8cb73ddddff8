"""Kafka Connect: Apache's worker as a service, and the connectors of any Connect cluster."""
