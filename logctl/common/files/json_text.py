"""JSON documents that users bring, read strictly: what Python's reader accepts or changes in silence is refused.

That is a name given twice (the first value would be lost), NaN and Infinity (which are not JSON), and numbers beyond
what can be held.
"""

from __future__ import annotations

import json
import math
import re
from collections import Counter
from itertools import islice
from typing import Any, Final, NoReturn

from logctl.common.errors import UsageError
from logctl.common.files.sizes import VALUES_MAX, too_many_values

_STRING: Final = r'"(?:[^"\\]++|\\.)*+"?'
_VALUE: Final = re.compile(rf'{_STRING}|[\[{{]|[^\s,:"\[\]{{}}]++', re.DOTALL)
_STRING_OR_BRACE: Final = re.compile(rf"({_STRING})(\s*+:)?|[{{}}]", re.DOTALL)


class Unfit(ValueError):
    """Well-formed, but not to be taken."""


class _RepeatedName(Unfit):
    """An object has two fields of one name."""


class GivenFloat(float):
    """A number with the digits it was given."""

    __slots__ = ("written",)
    written: str

    def __new__(cls, written: str) -> GivenFloat:
        """Raises Unfit for what no float can hold."""
        number = super().__new__(cls, written)
        if not math.isfinite(number):
            raise Unfit(f"{_short(written)} is not a finite number")
        number.written = written
        return number


def as_written(value: object) -> object:
    """A number or a truth value as the text that settings are; anything else as it is."""
    if isinstance(value, bool):
        return str(value).lower()
    return getattr(value, "written", str(value)) if isinstance(value, int | float) else value


def has_too_many_values(text: str, max_values: int = VALUES_MAX) -> bool:
    """Return whether a JSON text has more names, scalars, lists and objects than that, without parsing the text."""
    if len(text) <= max_values or sum(map(text.count, ",:[{")) < max_values:
        return False
    return next(islice(_VALUE.finditer(text), max_values, None), None) is not None


def parse(text: str, source: str, hint: str = "", max_values: int = VALUES_MAX) -> Any:
    """The document in a text that came from `source`. Raises UsageError that names the line and the cause."""
    if not text or text.isspace():
        raise UsageError(f"{source}: the file is empty", hint)
    if has_too_many_values(text, max_values):
        raise too_many_values(source, max_values)
    try:
        return json.loads(
            text,
            object_pairs_hook=without_doubles,
            parse_constant=refuse_constant,
            parse_float=GivenFloat,
            parse_int=_whole,
        )
    except json.JSONDecodeError as error:
        raise UsageError(f"{source}:{error.lineno}: the text is not JSON: {error.msg.lower()}", hint) from None
    except _RepeatedName:
        raise _repeated_name(text, source, hint) from None
    except Unfit as error:
        raise UsageError(f"{source}: {error}", hint) from None
    except RecursionError:
        raise UsageError(f"{source}: the JSON document is nested too deeply", hint) from None


def _repeated_name(text: str, source: str, hint: str) -> UsageError:
    """Return the error for the first name that its object has already, with both lines."""
    open_objects: list[dict[str, int]] = []
    for token in _STRING_OR_BRACE.finditer(text):
        if token[0] == "{":
            open_objects.append({})
        elif token[0] == "}":
            open_objects.pop()
        elif token[2] and (first := open_objects[-1].setdefault(json.loads(token[1]), token.start())) < token.start():
            line, first_line = (text.count("\n", 0, start) + 1 for start in (token.start(), first))
            name = json.loads(token[1])
            return UsageError(f"{source}:{line}: the field {name!r} is given twice; first in line {first_line}", hint)
    raise AssertionError("the parser has seen a repeated name")


def without_doubles(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """The fields of an object. Raises Unfit for a name that is given twice."""
    found = dict(pairs)
    if len(found) < len(pairs):
        [(name, _)] = Counter(name for name, _ in pairs).most_common(1)
        raise _RepeatedName(f"the field {name!r} is given twice")
    return found


def refuse_constant(name: str) -> NoReturn:
    """Raises Unfit for NaN and Infinity."""
    raise Unfit(f"{name} is not a valid JSON number")


def _whole(text: str) -> int:
    if len(text) > 100:  # Python refuses thousands of digits in words of its own
        raise Unfit(f"the number {_short(text)} is too long")
    return int(text)


def _short(text: str) -> str:
    return text if len(text) <= 40 else f"{text[:37]}..."
