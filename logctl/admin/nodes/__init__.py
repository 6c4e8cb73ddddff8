"""Nodes, the quorum and features, and the view of a whole cluster that health checks judge."""
