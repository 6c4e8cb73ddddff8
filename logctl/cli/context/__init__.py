"""`logctl context`: saved connections to clusters."""
