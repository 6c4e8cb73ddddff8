"""The SQL service: runs the continuous queries of a cluster, and writes their results exactly once."""
