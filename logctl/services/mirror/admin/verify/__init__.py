"""`mirror verify`: compares a mirror with its source. `command.py` is the entry point."""
