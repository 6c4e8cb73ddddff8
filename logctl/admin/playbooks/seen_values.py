"""Describes the facts that keep a condition from holding, for a wait's progress and its time-out.

A description has only the fields that the condition names, so it changes only when a relevant value changes.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from itertools import islice
from typing import Any, Final

from logctl.admin.expressions.expressions import Expression, shown
from logctl.admin.expressions.secret_values import evaluate
from logctl.admin.listings.units import duration_text, iso_time, size_text
from logctl.common.errors import OperationFailed

_ENTRIES_SHOWN: Final = 5
_EARLIEST_TIME_MS: Final = 10**12
"""A larger value, 31 years, is a time since 1970 and no duration."""
_QUOTED: Final = re.compile(r"""'([^']*)'|"([^"]*)\"""")
_IDENTIFYING_FIELDS: Final = ("name", "group", "id", "topic", "number", "partition", "check", "subject")


def seen_text(condition: Expression, values: Mapping[str, Any], facts: Collection[str]) -> str:
    """Describe the variables named in `facts`, as in 'lags: group=billing records=120'."""
    words = {*re.findall(r"\.\s*(\w+)", condition.text), *map("".join, _QUOTED.findall(condition.text))}
    words.update(text for name in condition.names.difference(facts) for text in _texts(values.get(name)))
    lists = [name for name in facts if isinstance(values[name], list)]
    descriptions = []
    for name in sorted(facts):
        if name not in lists:
            descriptions.append(f"{name}: {_fields_text(values[name], words)}")
            continue
        blocking = _blocking_entries(condition, values, name) if len(lists) == 1 else []
        named = [entry for entry in values[name] if words.intersection(_texts(entry))]
        entries = blocking or named or values[name]
        texts = [_fields_text(entry, {*words, *_IDENTIFYING_FIELDS}) for entry in entries[:_ENTRIES_SHOWN]]
        if len(entries) > _ENTRIES_SHOWN:
            texts.append("and more" if blocking else f"and {len(entries) - _ENTRIES_SHOWN} more")
        descriptions.append(f"{name}: {', '.join(texts) or 'no entries'}")
    return "; ".join(descriptions)


def _blocking_entries(condition: Expression, values: Mapping[str, Any], name: str) -> list[Any]:
    """Return the first entries that each make the condition false, if the condition holds for an empty list."""

    def holds(entries: list[Any]) -> bool:
        try:
            return evaluate(condition.truth, condition.names, {**values, name: entries})
        except OperationFailed:
            return False

    if not holds([]):
        return []
    return list(islice((entry for entry in values[name] if not holds([entry])), _ENTRIES_SHOWN + 1))


def _texts(value: Any) -> Iterator[str]:
    """Yield the texts by which a value can name a resource."""
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping):
        yield from _texts([value.get(field) for field in _IDENTIFYING_FIELDS])
    elif isinstance(value, list):
        yield from (text for entry in value for text in _texts(entry))


def _fields_text(table: Mapping[str, Any], fields: Collection[str]) -> str:
    return (
        " ".join(f"{name}={_value_text(name, value, fields)}" for name, value in table.items() if name in fields)
        or "..."
    )


def _value_text(name: str, value: Any, fields: Collection[str]) -> str:
    if isinstance(value, Mapping):
        return f"{{{_fields_text(value, fields)}}}"
    if isinstance(value, list | tuple):
        return f"[{','.join(_value_text(name, entry, fields) for entry in value)}]"
    if isinstance(value, int | float) and name.endswith("_ms"):
        return iso_time(int(value)) if value > _EARLIEST_TIME_MS else duration_text(value)
    if isinstance(value, int | float) and name.endswith("_bytes"):
        return size_text(value)
    if isinstance(value, float):
        return f"{value:.2f}" if abs(value) < 10 else f"{value:.0f}"
    return "null" if value is None else shown(value)
