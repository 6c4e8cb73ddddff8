"""The share coordinator, which stores the state of share partitions, and the client by which brokers reach it."""
