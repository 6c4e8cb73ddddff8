"""Finds out whether a stream or table with the name of a topic has changed the answer to an ad-hoc query.

Most statements mean the same for both, which the statement and a sample of the topic show. Any other statement is also
computed for the plain topics, up to the same offsets, and the two results are compared.

Nothing is compared for the result of a continuous query, for a statement that the topic cannot answer, or on Flink.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from typing import Final

import duckdb

from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.definitions.rules import label
from logctl.services.sql.model.adhoc.topic_fields import FieldColumn
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.database import quote_name

_INTEGER: Final = re.compile(r"[A-Z]*INT(EGER)?")
_NUMBER: Final = re.compile(rf"{_INTEGER.pattern}|DOUBLE|FLOAT|DECIMAL\([\d, ]+\)")
_COMPARED_DIGITS: Final = 10
"""The last digits of a sum of doubles depend on the order of its rows."""


def names_declared_column(relation: SqlRelation, names: Collection[str], fields: Sequence[FieldColumn]) -> bool:
    """Return whether the query names a column that is no field of the value, such as ROWTIME or a key column."""
    columns = {"ROWTIME", "ROWPARTITION", "ROWOFFSET", *(column.name.upper() for column in relation.key_columns)}
    columns |= {column.name.upper() for column in relation.header_columns}
    return not (columns - {field.name.upper() for field in fields}).isdisjoint(name.upper() for name in names)


def relation_differences(relation: SqlRelation, topic: str, fields: Sequence[FieldColumn]) -> list[str]:
    """Return how the relation's rows differ from the topic's. `fields`: those of the topic that the query uses."""
    if relation.topic != topic:
        return [f"{label(relation)} reads topic {relation.topic}"]
    reasons = ["a table has only the latest record of each key"] if relation.kind == "TABLE" else []
    types = {field.name.upper(): field.type for field in fields}
    for name, declared_type, is_key in relation.columns:
        if (field_type := types.get(name.upper())) is None:
            continue
        if is_key:
            reasons.append(f"column {name} is read from the key")
        elif bool(_NUMBER.fullmatch(declared_type)) != bool(_NUMBER.fullmatch(field_type)):
            reasons.append(f"column {name} is {declared_type} instead of {field_type}")
    return reasons


def has_same_rows(database: duckdb.DuckDBPyConnection, declared: str, plain: str, *, by_name: bool) -> bool:
    """Return whether two result tables have the same rows in any order. `by_name`: compare only the columns that both
    have, since `*` gives a topic further columns."""
    results = [database.sql(f"FROM {table}") for table in (declared, plain)]
    ours, theirs = (
        {
            name.upper() if by_name else number: (quote_name(name), str(column_type))
            for number, (name, column_type) in enumerate(zip(result.columns, result.types, strict=True))
        }
        for result in results
    )
    digests = []
    for table, columns in ((declared, ours), (plain, theirs)):
        values = [_comparable(columns[key][0], ours[key][1], theirs[key][1]) for key in ours if key in theirs]
        digests.append(database.execute(f"SELECT sum(hash({', '.join(['1', *values])})) FROM {table}").fetchall())
    return digests[0] == digests[1]


def _comparable(column: str, declared_type: str, plain_type: str) -> str:
    types = (declared_type, plain_type)
    if all(map(_NUMBER.fullmatch, types)) and not all(map(_INTEGER.fullmatch, types)):
        return f"printf('%.{_COMPARED_DIGITS}g', CAST({column} AS DOUBLE))"
    return f"TRY_CAST({column} AS {declared_type})"


def changed_answer(hidden: Mapping[str, SqlRelation], reasons: Sequence[str], *, is_certain: bool) -> OperationFailed:
    """Return the error of a strict query, whose texts are also the notice. `hidden`: the relations by hidden topic."""
    subject = " and ".join(f"{label(relation)} hides topic {topic}" for topic, relation in hidden.items())
    topic, relation = next(iter(hidden.items()))
    return OperationFailed(
        f"{subject}, for which the statement {'has' if is_certain else 'may have'} another answer "
        f"({'; '.join(dict.fromkeys(reasons))})",
        f"write FROM topic({quote_name(topic)}) for the topic, "
        f"or FROM declared({quote_name(relation.name)}) for the {relation.kind.lower()}",
    )
