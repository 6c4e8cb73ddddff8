"""Users with passwords, and delegation tokens."""
