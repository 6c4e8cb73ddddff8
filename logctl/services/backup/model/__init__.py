"""The stored format of backups, and the choice of points and records."""
