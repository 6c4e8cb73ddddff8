"""`logctl service connect`: the Connect workers of this machine, and their plugins."""
