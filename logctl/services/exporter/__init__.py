"""The exporter: the metrics of any cluster for Prometheus, with alert rules and a Grafana dashboard."""
