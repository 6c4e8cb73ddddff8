"""JSON documents that users bring, read strictly: what Python's reader accepts or changes in silence is refused.

That is a name given twice (the first value would be lost), NaN and Infinity (which are not JSON), and numbers beyond
what can be held.
"""

from __future__ import annotations

import json
import math
from typing import Any, NoReturn

from logctl.common.errors import UsageError


class Unfit(ValueError):
    """Well-formed, but not to be taken."""


class GivenFloat(float):
    """A number with the digits it was given."""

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


def parse(text: str, source: str, hint: str = "") -> Any:
    """The document in a text that came from `source`. Raises UsageError that names the line and the cause."""
    if not text.strip():
        raise UsageError(f"{source}: the file is empty", hint)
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
    except Unfit as error:
        raise UsageError(f"{source}: {error}", hint) from None
    except RecursionError:
        raise UsageError(f"{source}: the JSON document is nested too deeply", hint) from None


def without_doubles(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """The fields of an object. Raises Unfit for a name that is given twice."""
    found = dict(pairs)
    if len(found) < len(pairs):
        names = [name for name, _ in pairs]
        raise Unfit(f"the field {next(name for name in names if names.count(name) > 1)!r} is given twice")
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
