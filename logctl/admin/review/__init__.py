"""The review of a cluster: risky settings, layouts and permissions, each with its evidence and remedies."""
