"""Log compaction: of each key the newest record stays. docs/reference/compaction.md describes the settings."""
