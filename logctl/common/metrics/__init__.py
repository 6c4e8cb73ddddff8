"""Metrics for Prometheus: the text format, the HTTP endpoint and the values of a process."""
