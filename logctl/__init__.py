"""logctl: a durable log that speaks the Kafka protocol, and the suite that administers any cluster that does."""

__version__ = "0.9.0.dev0"
