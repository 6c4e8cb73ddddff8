"""The operator's actions and commands, and the jobs that these start."""
