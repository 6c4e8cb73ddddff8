"""The shell commands: flags and printing. `main.py` maps the first word of a command to its module."""
