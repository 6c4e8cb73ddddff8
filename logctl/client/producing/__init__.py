"""Writing records: partitioning, batching, retries and transactions."""
