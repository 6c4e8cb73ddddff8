"""KSQL: from the text of a statement to a stream, a table or the plan of a query."""
