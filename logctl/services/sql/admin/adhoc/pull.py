"""Pull queries: the records that a condition on the key leaves to be read.

A lookup must give the row that a scan gives, and any producer may choose partitions in its own way. So the partition
that Kafka's hash gives a key is trusted only where a query of the SQL service places the keys, in a topic that was
created for the query and has not grown. The other partitions are read even then if that partition lacks the key, or
shows a key that belongs elsewhere. A stream and a windowed table are always read whole.
"""

from __future__ import annotations

import itertools
import math
from collections.abc import Callable, Iterator
from typing import Final

import duckdb
import numpy as np
from numpy.typing import NDArray

from logctl.services.sql.admin.adhoc.reads import TopicSpans
from logctl.services.sql.model.adhoc.pushdown import comparisons
from logctl.services.sql.model.adhoc.syntax import TableReference
from logctl.services.sql.model.adhoc.syntax_trees import SyntaxNode, expression_sql
from logctl.services.sql.model.continuous.plan import SqlColumn, SqlRelation
from logctl.services.sql.model.database import quote_name
from logctl.services.sql.model.formats.column_types import INTEGER_BITS
from logctl.services.sql.model.formats.encoding import RowEncoder, topic_partition
from logctl.services.sql.model.ksql.rules import CURRENT_VERSION, FIRST_VERSION
from logctl.wire.record_chunk import BinaryColumn, RecordChunk

_KEYS_MAX: Final = 100
_CHECKED_KEYS: Final = 32
"""Of each chunk."""


def wanted_keys(database: duckdb.DuckDBPyConnection, relation: SqlRelation, table: TableReference) -> set[bytes] | None:
    """The keys, without a window, that `=` and `IN` leave. None if the conditions do not list them, or if a key's
    bytes depend on a schema id."""
    if relation.key_format not in ("KAFKA", "JSON", "DELIMITED") or not relation.key_columns:
        return None
    listed = {
        name: constants
        for name, comparison, constants in comparisons(table)
        if comparison == "COMPARE_EQUAL" and len(constants) <= _KEYS_MAX
    }
    values = [_values(database, column, listed.get(column.name.lower(), [])) for column in relation.key_columns]
    if not 0 < math.prod(map(len, values)) <= _KEYS_MAX:
        return None
    rows = ", ".join(f"({', '.join(row)}, 0, true)" for row in itertools.product(*values))
    names = ", ".join(quote_name(column.name) for column in relation.key_columns)
    database.execute(f"CREATE OR REPLACE TEMP VIEW wanted_keys ({names}, ROWTIME, _is_tombstone) AS VALUES {rows}")
    only_key = relation.without_value()._replace(window_size_ms=None, has_sessions=False)
    # The versions spell some keys differently, and a topic may be older or newer than its declaration.
    encoders = (RowEncoder(only_key._replace(version=version), None) for version in (FIRST_VERSION, CURRENT_VERSION))
    return {record.key or b"" for encoder in encoders for record in encoder.encode(database, "wanted_keys")}


def _values(database: duckdb.DuckDBPyConnection, column: SqlColumn, constants: list[SyntaxNode]) -> list[str]:
    """The constants as SQL; none unless each is equal to exactly one value of the column's type."""
    if not constants or column.type not in ("VARCHAR", *INTEGER_BITS):
        return []
    values = [expression_sql(database, constant) for constant in constants]
    types = "'VARCHAR'" if column.type == "VARCHAR" else "'INTEGER', 'BIGINT'"
    checks = (f"typeof({value}) IN ({types}) AND try(CAST({value} AS {column.type})) IS NOT NULL" for value in values)
    [(is_exact,)] = database.execute(f"SELECT {' AND '.join(checks)}").fetchall()
    return [f"CAST({value} AS {column.type})" for value in values] if is_exact else []


def chunks_with_keys(
    relation: SqlRelation,
    keys: set[bytes],
    spans: TopicSpans,
    partition_count: int | None,
    read: Callable[[TopicSpans], Iterator[RecordChunk]],
) -> Iterator[RecordChunk]:
    """At least the records of `spans` that the rows with these keys depend on. `partition_count`: None
    unless the keys are known to be hashed among that many partitions."""
    unread = dict(spans)
    if partition_count and relation.kind == "TABLE" and not relation.is_windowed:
        numbers = {topic_partition(relation, key, partition_count) for key in keys}
        missing, is_hashed = set(keys), True
        for chunk in read({place: unread.pop(place) for place in spans if place[1] in numbers}):
            is_hashed = is_hashed and _is_hashed(relation, chunk, partition_count)
            missing -= {key for key in missing if _has_key(chunk.keys, key, 0).any()}
            yield from _selected(relation, chunk, keys)
        if is_hashed and not missing:
            return
    for chunk in read(unread):
        yield from _selected(relation, chunk, keys)


def _is_hashed(relation: SqlRelation, chunk: RecordChunk, partition_count: int) -> bool:
    is_checked = chunk.keys.is_present & (np.arange(chunk.rows) % (chunk.rows // _CHECKED_KEYS + 1) == 0)
    placed = zip(chunk.keys.selected(is_checked).to_list(), chunk.partitions[is_checked].tolist(), strict=True)
    return all(topic_partition(relation, key, partition_count) == partition for key, partition in placed)


def _selected(relation: SqlRelation, chunk: RecordChunk, keys: set[bytes]) -> Iterator[RecordChunk]:
    """Only the format KAFKA writes each key in a single way."""
    if relation.key_format != "KAFKA":
        yield chunk
        return
    is_wanted = np.logical_or.reduce([_has_key(chunk.keys, key, relation.window_bytes) for key in keys])
    if is_wanted.any():
        yield chunk.selected(is_wanted)


def _has_key(keys: BinaryColumn, key: bytes, suffix_bytes: int) -> NDArray[np.bool_]:
    matches: NDArray[np.bool_] = keys.is_present & (np.diff(keys.bounds) == len(key) + suffix_bytes)
    rows = np.flatnonzero(matches)
    for position in reversed(range(len(key))):  # keys differ most at their ends
        if not len(rows):
            break
        rows = rows[keys.data[keys.bounds[rows] + position] == key[position]]
    matches[:] = False
    matches[rows] = True
    return matches
