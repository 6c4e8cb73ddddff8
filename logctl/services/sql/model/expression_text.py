"""Parts of DuckDB expressions: values that are computed once, and failures of single rows. Pure."""

from __future__ import annotations

import re
import zlib
from collections.abc import Callable, Mapping
from string import Formatter
from typing import Final

from logctl.services.sql.model.database import quote_text

ROW_SEED: Final = "_row_seed"
"""A random text for each row, from which RANDOM and UUID are derived. DuckDB's `try` accepts no volatile function,
and the text of an operand may be evaluated more than once."""
_ISOLATION: Final = "try(/*isolated*/"
_QUOTED_OR_ISOLATION: Final = re.compile(rf"""('[^']*'|"[^"]*")|{re.escape(_ISOLATION)}""")
_CONSTANT_OR_COLUMN: Final = re.compile(r"""(?:'[^']*')+|(?:\w+\.)?(?:"[^"]*")+""")
_REPEATABLE_CHARACTERS: Final = 40


def once(value: str, body: Callable[[str], str]) -> str:
    """Return `body` of the value. A long value gets a name, so that nested calls do not multiply its text."""
    if len(value) <= _REPEATABLE_CHARACTERS or _CONSTANT_OR_COLUMN.fullmatch(value):
        return body(value)
    name = f"_{zlib.crc32(value.encode()):x}_"
    return f"list_transform([{value}], lambda {name}: {body(name)})[1]"


def filled(template: str, *values: str) -> str:
    """Return the template with the values for `{0}`, `{1}`, ... and `{all}`. Repeated values are computed once."""
    fields = [field for _, field, _, _ in Formatter().parse(template)]

    def fill(texts: tuple[str, ...]) -> str:
        if len(texts) == len(values):
            return template.format(*texts, all=", ".join(texts))
        value = values[len(texts)]
        if fields.count(str(len(texts))) + fields.count("all") > 1:
            return once(value, lambda name: fill((*texts, name)))
        return fill((*texts, value))

    has_repeats = any(field and field != "all" for field in fields)
    return fill(()) if has_repeats else template.format(all=", ".join(values))


def unless(is_invalid: str, value: str, reason: str) -> str:
    """Return the value, or fail the row. The failure is a bad cast, because `try` does not accept `error()`."""
    test = f"CAST(CASE WHEN {is_invalid} THEN {quote_text(reason)} ELSE 'true' END AS BOOLEAN)"
    return f"CASE WHEN {test} THEN {value} END"


def required(value: str) -> str:
    """Return the value, or fail the row if the value is null."""
    return once(value, lambda name: unless(f"{name} IS NULL", name, "a value is null"))


def switch(key: str, results: Mapping[str, str], otherwise: str = "NULL") -> str:
    """Return the result whose name is the value of `key`."""
    names: dict[str, list[str]] = {}
    for name, result in results.items():
        names.setdefault(result, []).append(quote_text(name))
    branches = " ".join(f"WHEN {key} IN ({', '.join(alike)}) THEN {result}" for result, alike in names.items())
    return f"CASE {branches} ELSE {otherwise} END"


def isolated(value: str) -> str:
    """Return the value, or null where computing it fails. The enclosing expression goes on."""
    return f"{_ISOLATION}{value})"


def without_isolation(expression: str) -> str:
    """Return the expression in a form that fails wherever one of its `isolated` parts fails."""
    return _QUOTED_OR_ISOLATION.sub(lambda match: match[1] or "(", expression)
