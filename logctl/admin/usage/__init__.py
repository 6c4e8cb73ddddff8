"""Who uses a topic: its readers, its last write, and the Kafka Streams application that owns it."""
