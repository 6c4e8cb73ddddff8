"""The cluster of `logctl dash --demo`: three nodes, a workload and sample services in a temporary folder."""
