"""The administration suite: reads, plans and changes of any cluster, over the Kafka protocol."""
