"""SQL statements for every front end: ad-hoc queries, definitions and push queries."""
