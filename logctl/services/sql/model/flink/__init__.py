"""Plans and ad-hoc queries as the text of Flink SQL. Pure functions."""
