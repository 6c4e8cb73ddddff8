"""SQL statements for every front end: questions, definitions and push queries."""
