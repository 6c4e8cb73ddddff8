"""Reads and loads of records with their checks, as the shell and the Python API share them."""
