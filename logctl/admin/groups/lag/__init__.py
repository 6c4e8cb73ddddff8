"""The lag of groups: measuring it, judging it over time, and listing it."""
