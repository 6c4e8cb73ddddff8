"""Schemas in Avro, JSON Schema and Protobuf: parsing, normal forms, compatibility, codecs, and the client of
registries."""
