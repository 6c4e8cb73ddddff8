"""Ad-hoc queries: a SELECT in DuckDB's SQL over streams of records, with columns that are inferred and verified."""
