"""SQL over topics: ad-hoc, pull, push and continuous queries, on DuckDB or on Apache Flink."""
