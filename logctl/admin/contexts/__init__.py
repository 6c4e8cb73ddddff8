"""Clusters by name, client properties, SSH logins and tunnels, and the session that they make."""
