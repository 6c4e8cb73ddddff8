"""A DuckDB connection that downloads nothing, reads only the files that it was given, and has a memory limit."""

from __future__ import annotations

from collections.abc import Sequence
from functools import lru_cache
from pathlib import Path
from typing import Final

import duckdb

DEFAULT_MEMORY_BYTES: Final = 256 << 20
_CACHED_STATEMENTS: Final = 64
_CACHED_CHARACTERS: Final = 32 << 10


def open_database(
    spill_folder: Path,
    file: Path | None = None,
    *,
    memory_bytes: int = DEFAULT_MEMORY_BYTES,
    allowed_paths: Sequence[str] = (),
    threads: int | None = None,
) -> duckdb.DuckDBPyConnection:
    """`file`: None keeps the database in memory. Data beyond `memory_bytes` goes to `spill_folder`. Times are UTC.
    No statement can change these settings."""
    config: dict[str, str | bool | int | float | list[str]] = {
        "autoinstall_known_extensions": False,
        "autoload_known_extensions": False,
        "allow_community_extensions": False,
        "python_enable_replacements": False,
        "memory_limit": f"{memory_bytes}B",
        "temp_directory": str(spill_folder),
    }
    if threads is not None:
        config["threads"] = threads
    if file is not None:
        # A file holds a query's state. Fetching a row by index takes ten times as long from compressed columns.
        config["force_compression"] = "uncompressed"
    config["index_scan_max_count"] = 1 << 16  # KeyedState chooses between index and scan
    database = duckdb.connect(":memory:" if file is None else str(file), config=config)
    database.execute("SET GLOBAL TimeZone = 'UTC'")
    database.execute("SET enable_progress_bar = false")
    database.execute(f"SET allowed_paths = [{', '.join(map(quote_text, allowed_paths))}]")
    database.execute("SET enable_external_access = false")
    database.execute("SET lock_configuration = true")
    return database


class StatementCache:
    """Parses each repeated statement once. Parsing takes a fifth of a continuous query's small step."""

    def __init__(self) -> None:
        self._parsed = lru_cache(_CACHED_STATEMENTS)(lambda database, text: database.extract_statements(text)[0])

    def execute(self, database: duckdb.DuckDBPyConnection, text: str) -> duckdb.DuckDBPyConnection:
        """`text`: one statement."""
        return database.execute(self._parsed(database, text) if len(text) <= _CACHED_CHARACTERS else text)


def quote_name(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def quote_text(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"
