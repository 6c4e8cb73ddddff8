"""Kafka Streams applications: their figures, their listing and their reset."""
