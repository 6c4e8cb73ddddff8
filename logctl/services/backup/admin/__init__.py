"""Creating, verifying, restoring and pruning backups, and saving topics before their deletion."""
