"""The files that Prometheus and Grafana need to monitor clusters: targets, alert rules and a dashboard."""
