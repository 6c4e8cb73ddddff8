"""The functions that expressions can call, and the check of a call before the expression is evaluated."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from datetime import UTC, datetime
from difflib import get_close_matches
from functools import cache
from typing import Any, Final, NamedTuple

from logctl.admin.expressions.tokens import MACROS, closing, split_at, tokens_of
from logctl.admin.listings.units import duration_text, size_text, time_text
from logctl.common.amounts import size_bytes
from logctl.common.durations import parse_duration_s, span_ms
from logctl.common.errors import UsageError
from logctl.common.times import NotATime, parse_time_ms


def _to_ms(value: str | datetime) -> int:
    """Return a duration or a time in milliseconds. CEL's own duration() has no unit for days."""
    if isinstance(value, datetime):
        return round(value.timestamp() * 1000)
    if span_ms(value) is None and not (value.isdecimal() and len(value) < 10):
        try:
            return parse_time_ms(value)
        except NotATime:
            if value[4:5] == "-":
                raise
    return round(parse_duration_s(value) * 1000)


def _to_bytes(text: str) -> int:
    if (size := size_bytes(text)) is None:
        raise ValueError(f"{text!r} is not a size such as 10GiB")
    return int(size)


def _markdown(text: str | None) -> str:
    """Escape what Markdown would take for markup inside a line. An underscore within a word is none."""
    return re.sub(r"[\\`*\[<|~]|&(?=#?\w+;)|(?<![^\W_])_|_(?![^\W_])", r"\\\g<0>", " ".join((text or "").splitlines()))


class Function(NamedTuple):
    """A function that logctl adds to CEL. The `example` shows how many arguments the function takes."""

    call: Callable[..., Any]
    example: str
    result: str


FUNCTIONS: Final[Mapping[str, Function]] = {
    "now": Function(lambda: datetime.now(UTC), "now()", "the current time as a CEL timestamp"),
    "to_ms": Function(
        _to_ms, "to_ms('7d')", "the milliseconds of a duration, or since 1970 of a timestamp or an ISO 8601 time"
    ),
    "to_bytes": Function(_to_bytes, "to_bytes('10GiB')", "the bytes of a size"),
    "size_text": Function(size_text, "size_text(1536)", "bytes as text, such as `1.5 KiB`"),
    "duration_text": Function(duration_text, "duration_text(90000)", "milliseconds as text, such as `1 min 30 s`"),
    "time_text": Function(time_text, "time_text(1769860800000)", "milliseconds since 1970 as ISO 8601 in UTC"),
    "markdown": Function(_markdown, "markdown('User:*')", "a text as one line of Markdown that shows just that text"),
    "sum": Function(sum, "sum([1, 2])", "the sum of a list"),
    "min": Function(lambda values: min(values, default=None), "min([1, 2])", "the lowest entry, or null"),
    "max": Function(lambda values: max(values, default=None), "max([1, 2])", "the highest entry, or null"),
    "distinct": Function(lambda values: [*dict.fromkeys(values)], "[1, 1].distinct()", "a list without repetitions"),
    "join": Function(lambda values, text: text.join(map(str, values)), "[1, 2].join(',')", "a list as one text"),
    "split": Function(str.split, "'a,b'.split(',')", "the parts of a text"),
}
CALLABLES: Final = {name: function.call for name, function in FUNCTIONS.items()}

_TIME_PARTS: Final = "FullYear Month Date DayOfMonth DayOfWeek DayOfYear Hours Minutes Seconds Milliseconds"
STANDARD_CALLS: Final = (
    *(f"{name}('1')" for name in ("size", "int", "uint", "double", "string", "bytes", "type", "dyn")),
    *(f"'text'.{name}('t')" for name in ("contains", "startsWith", "endsWith", "matches")),
    *(f"now().get{part}()" for part in _TIME_PARTS.split()),
    "'text'.size()",
    "duration('90m')",
    "timestamp('2026-01-31T12:00:00Z')",
)
"""An example of each call that the CEL library implements. The library offers no such list."""


class _Call(NamedTuple):
    name: str
    is_method: bool
    argument_count: int


def _calls(text: str) -> Iterator[_Call]:
    """Yield the calls in an expression. Of logctl's functions, `x.f(y)` is the same call as `f(x, y)`."""
    tokens = ["", *tokens_of(text), ""]
    for at, name in enumerate(tokens):
        if name.isidentifier() and tokens[at + 1] == "(" and name not in ("in", "has", "existsOne", *MACROS):
            inside, is_method = tokens[at + 2 : closing(tokens, at + 1)], tokens[at - 1] == "."
            count = len(split_at(inside, (",",))[0]) if inside else 0
            yield _Call(name, False, count + is_method) if name in FUNCTIONS else _Call(name, is_method, count)


@cache
def _valid_calls() -> dict[_Call, str]:
    examples = (*STANDARD_CALLS, *(function.example for function in FUNCTIONS.values()))
    return {call: example for example in examples for call in _calls(example)}


def check_calls(text: str) -> None:
    """Raise UsageError if the expression calls an unknown function, or calls a function in the wrong form."""
    for call in (call for call in _calls(text) if call not in _valid_calls()):
        examples = {valid.name: example for valid, example in _valid_calls().items()}
        if call.name in examples:
            raise UsageError(
                f"`{text}` calls `{call.name}` with the wrong arguments", f"example: {examples[call.name]}"
            )
        near = "".join(f"did you mean `{name}`? " for name in get_close_matches(call.name, examples, 1))
        raise UsageError(
            f"`{text}` calls the function `{call.name}`, which does not exist",
            f"{near}expressions can call CEL's standard functions, and {', '.join(FUNCTIONS)}",
        )


def constant_calls(text: str) -> Iterator[str]:
    """Yield the calls that parse a text which is written out, such as to_ms('7d')."""
    tokens = tokens_of(text)
    for at in range(len(tokens) - 3):
        name, opening, argument, end = tokens[at : at + 4]
        if opening + end == "()" and argument[-1] in "'\"":
            if name in ("to_ms", "to_bytes", "duration", "timestamp"):
                yield f"{name}({argument})"
            elif name == "matches":
                yield f"''.matches({argument})"
