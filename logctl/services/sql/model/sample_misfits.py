"""Compares the columns of a new stream or table with a sample of its records. No sentence quotes a value. Pure."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from difflib import get_close_matches
from typing import Any, Final, NamedTuple

from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.formats.column_types import ColumnType

_NAMES_SHOWN: Final = 10
_DIGITS: Final = re.compile(rb"-?[0-9.]+")
_TEXT: Final = re.compile(rb"[ -~]+")


class SampleMisfit(NamedTuple):
    problem: str
    advice: str


def key_misfits(relation: SqlRelation, keys: Sequence[bytes | None]) -> Iterator[SampleMisfit]:
    if not (relation.key_columns and keys):
        return
    name, column_type, _ = relation.key_columns[0]
    present = [key for key in keys if key is not None]
    if not present and relation.kind == "TABLE":
        advice = f"declare a stream, and make the table from it with GROUP BY {name} and LATEST_BY_OFFSET"
        yield SampleMisfit("no sampled record has a key, and a table leaves out such records", advice)
    elif not present:
        advice = f"if {name} is a field of the value, declare it without KEY"
        yield SampleMisfit(f"no sampled record has a key, so column {name} is NULL", advice)
    elif relation.key_format == "KAFKA" and column_type in ("INTEGER", "BIGINT", "DOUBLE"):
        problem = f"the sampled keys are text, but the format KAFKA reads column {name} as a binary number"
        if all(map(_DIGITS.fullmatch, present)):
            yield SampleMisfit(problem, f"set KEY_FORMAT='DELIMITED', or declare {name} as STRING")
        elif all(map(_TEXT.fullmatch, present)):
            yield SampleMisfit(problem, f"declare {name} as STRING")


def field_misfits(struct: ColumnType, documents: Sequence[Any], part: str, path: str = "") -> Iterator[SampleMisfit]:
    """Yield the columns, and the fields of STRUCT columns, that no document has. `part`: 'key' or 'value'."""
    objects = [document for document in documents if isinstance(document, dict) and document]
    spellings = {name.upper(): name for document in objects for name in document}
    declared = {name.upper() for name in struct.names}
    if {"SCHEMA", "PAYLOAD"} == spellings.keys() and declared.isdisjoint(spellings):
        yield SampleMisfit(
            f"the sampled {part}s have Kafka Connect's envelope of schema and payload, so their columns are NULL",
            f"declare payload STRUCT<...> and read payload->{struct.names[0]}, "
            f"or set {part}.converter.schemas.enable=false in the connector",
        )
        return
    unused = {_letters(name): name for upper, name in spellings.items() if upper not in declared}
    absent = []
    for name, member in struct.fields() if objects else ():
        if name.upper() in spellings:
            if member.kind == "STRUCT":
                inner = [document.get(spellings[name.upper()]) for document in objects]
                yield from field_misfits(member, inner, part, f"{path}{name}->")
        elif near := get_close_matches(_letters(name), unused, 1, 0.8):
            problem = f"no sampled {part} has the field {path}{name}, which is read as NULL"
            yield SampleMisfit(problem, f"did you mean `{unused[near[0]]}`?")
        else:
            absent.append(path + name)
    if absent:
        others = f"; the undeclared fields are {_listed(list(unused.values()))}" if unused else ""
        advice = f"check the declaration, unless such a field is rarely set{others}"
        yield SampleMisfit(f"no sampled {part} has a field for {_listed(absent)}, which is read as NULL", advice)


def _letters(name: str) -> str:
    """Return the name without the separators between its words."""
    return re.sub(r"(?<=.)[\W_]", "", name).upper()


def _listed(names: Sequence[str]) -> str:
    more = f" and {len(names) - _NAMES_SHOWN:,} more" if len(names) > _NAMES_SHOWN else ""
    return ", ".join(names[:_NAMES_SHOWN]) + more
