"""Replication of partitions, and the in-sync replicas."""
