"""The content of a registry, its records and the decisions about writes. No I/O."""
