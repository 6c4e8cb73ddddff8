"""Streams groups (KIP-1071): the tasks and the internal topics of Kafka Streams applications."""
