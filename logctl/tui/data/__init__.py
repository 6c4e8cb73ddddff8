"""Readings of a cluster: their sources, the threads that collect them, and the store of the newest."""
