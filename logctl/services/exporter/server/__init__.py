"""The metrics of any cluster, read over the Kafka protocol."""
