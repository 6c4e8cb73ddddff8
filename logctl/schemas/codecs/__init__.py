"""Avro, JSON Schema and Protobuf data, from and to JSON."""
