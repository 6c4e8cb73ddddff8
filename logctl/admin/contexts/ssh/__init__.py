"""SSH connections: host keys, login keys, and the tunnel of a context."""
