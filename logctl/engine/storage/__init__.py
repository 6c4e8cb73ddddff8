"""Log directories of a running node: formatting, locks, and the workers that flush, compact and remove files."""
