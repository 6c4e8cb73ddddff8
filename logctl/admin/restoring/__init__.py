"""Writing stored record batches into a topic exactly once, for the restores from tiered storage and from backups."""
