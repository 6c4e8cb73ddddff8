"""Compaction of topics: its status, and triggering it on any cluster."""
