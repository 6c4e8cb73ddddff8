"""A node as a process: its start in the background, its log file and its temporary data."""
