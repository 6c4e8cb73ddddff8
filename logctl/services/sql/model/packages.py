"""The optional packages that SQL needs."""

from __future__ import annotations

from logctl.common.extras import require_packages


def require_sql_packages() -> None:
    """Raises UsageError. Call it before importing a module that uses DuckDB, nanoarrow or sqlglot."""
    require_packages("SQL", {"duckdb": "duckdb", "nanoarrow": "nanoarrow", "sqlglot": "sqlglot"})
