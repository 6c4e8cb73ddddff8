"""The mirror: copies topics and group offsets from a source cluster to a target cluster."""
