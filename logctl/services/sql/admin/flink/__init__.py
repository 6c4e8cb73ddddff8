"""Queries on Apache Flink, through its SQL gateway."""
