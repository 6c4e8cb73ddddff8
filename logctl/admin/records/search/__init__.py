"""Searches and filters of records: their syntax, their evaluation, and the prefilters that make them quick."""
