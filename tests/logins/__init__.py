"""A package, so that its fixtures end with its last test: they change the environment."""
