"""Adding partitions to a topic, so that its groups skip no record."""
