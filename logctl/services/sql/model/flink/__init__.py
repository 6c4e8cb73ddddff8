"""Plans and questions as the text of Flink SQL. Pure functions."""
