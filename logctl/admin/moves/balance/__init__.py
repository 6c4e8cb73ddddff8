"""Which replicas to move so that brokers carry equal shares."""
