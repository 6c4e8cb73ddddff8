"""Recording the readings of a cluster to a file, and replaying that file."""
