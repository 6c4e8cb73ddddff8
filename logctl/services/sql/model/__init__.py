"""SQL over records, on DuckDB: parsing, planning and computing. No network, no cluster."""
