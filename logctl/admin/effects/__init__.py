"""Judges every plan: the forecast, its risks, the rules that it breaks, and the estimates that need several nouns."""
