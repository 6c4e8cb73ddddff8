"""Log compaction: of each key the newest record stays. docs/guides/compaction.md describes what can be set."""
