"""Share partitions at their leader: record locks, delivery counts, share sessions and waiting fetches."""
