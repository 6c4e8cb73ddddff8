"""The end offsets of partitions and the commits of groups over time, from the cluster's past and from samples."""
