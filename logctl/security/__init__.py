"""ACL decisions, secrets, TLS and certificates, for nodes and for the administration suite."""
