"""The audit journal, on this machine and shared in the cluster: its entries, leases, history and undo."""
