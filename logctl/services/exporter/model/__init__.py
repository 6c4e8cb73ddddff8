"""The exporter's metrics, and the parts of a cluster that it reads."""
