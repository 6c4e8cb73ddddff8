"""The Kafka protocol, without I/O: messages, their codec, record batches, compression and error codes."""
