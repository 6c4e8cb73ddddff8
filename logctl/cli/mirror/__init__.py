"""The commands of `logctl mirror` that only the shell has."""
