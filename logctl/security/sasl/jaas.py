"""`sasl.jaas.config`: one login module, as Java's clients take it; and JAAS files, which have sections of these.

    org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="...";

It is cut into words as java.io.StreamTokenizer does: values stand in double or single quotes, with a backslash before a
quote or a backslash in them, or bare; comments as Java has them may stand between words.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.system.paths import is_unescaped_path

PLAIN_MODULE: Final = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE: Final = "org.apache.kafka.common.security.scram.ScramLoginModule"
_BETWEEN: Final = r"(?:\s|//[^\n]*|/\*.*?\*/)*+"
_QUOTED: Final = r"""(?P<quote>["'])(?P<quoted>(?:\\.|(?!(?P=quote))[^\\])*)(?P=quote)"""
_TOKEN, _FILE_TOKEN = (
    re.compile(rf"""{_BETWEEN}(?:{_QUOTED}|(?P<bare>[^\s"'{signs}]+|[{signs}]))""", re.DOTALL)
    for signs in ("=;", "=;{}")
)
_LAST: Final = re.compile(_BETWEEN, re.DOTALL)
_ESCAPE: Final = re.compile(r"\\([0-3]?[0-7]{1,2}|.)", re.DOTALL)
_FLAGS: Final = ("required", "requisite", "sufficient", "optional")
_ESCAPES: Final = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f", "a": "\a", "v": "\v"}
_FORM: Final = 'write the JAAS entry as: MODULE required username="..." password="...";'


class Jaas(NamedTuple):
    """`module`: the last part of its name, 'ScramLoginModule'."""

    module: str
    options: dict[str, str]


def parse(text: str) -> Jaas:
    """Raises UsageError, which does not repeat the text: there is a password in it."""
    return _module(_tokens(text, "sasl.jaas.config", _TOKEN), "sasl.jaas.config")


def entry_text(module: str, options: Mapping[str, str]) -> str:
    """The value of sasl.jaas.config for a module's full name. Empty options are left out."""
    pairs = "".join(f' {name}="{_quoted(value)}"' for name, value in options.items() if value)
    return f"{module} required{pairs};"


def _quoted(value: str) -> str:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n").replace("\r", "\\r")


def parse_file(text: str, source: str, section: str) -> list[Jaas]:
    """The login modules in `section { ... };` of a JAAS file; none without that section. Raises UsageError."""
    tokens = _tokens(text, source, _FILE_TOKEN)
    starts = [at + 1 for at in range(1, len(tokens)) if tokens[at] == ("{", False) and tokens[at - 1][0] == section]
    if not starts:
        return []
    modules, start = [], starts[0]
    for at in range(start, len(tokens)):
        if tokens[at] == (";", False):
            modules.append(_module(tokens[start : at + 1], f"{section} in {source}"))
            start = at + 1
        elif tokens[at] == ("}", False) and at == start:
            return modules
    raise UsageError(f"the JAAS section {section} in {source} is not closed", "end each JAAS section with };")


def _module(tokens: list[tuple[str, bool]], source: str) -> Jaas:
    if len(tokens) < 3 or tokens[1][0].lower() not in _FLAGS or tokens[-1] != (";", False):
        raise UsageError(f"{source} is not a valid JAAS configuration", _FORM)
    rest = tokens[2:-1]
    if len(rest) % 3 or any(rest[at + 1] != ("=", False) for at in range(0, len(rest), 3)):
        raise UsageError(f"{source}: every JAAS option must have the form name=value", _FORM)
    options = {rest[at][0]: rest[at + 2][0] for at in range(0, len(rest), 3)}
    return Jaas(tokens[0][0].rpartition(".")[2], options)


def with_prefix(options: dict[str, str], prefix: str) -> dict[str, str]:
    """The options whose names begin so, such as `user_ann`, by the rest of their names."""
    return {name.removeprefix(prefix): value for name, value in options.items() if name.startswith(prefix)}


def _tokens(text: str, source: str, token: re.Pattern[str]) -> list[tuple[str, bool]]:
    """Words, '=' and ';' in order, each with whether it stood in quotes."""
    found: list[tuple[str, bool]] = []
    position = 0
    while not _LAST.fullmatch(text, position):
        match = token.match(text, position)
        if match is None:
            raise UsageError(f"{source}: a quotation mark is not closed", _FORM)
        quoted = match["quote"] is not None
        found.append((_unescaped(match["quoted"]) if quoted else match["bare"], quoted))
        position = match.end()
    return found


def _unescaped(text: str) -> str:
    return text if is_unescaped_path(text) else _ESCAPE.sub(lambda found: _escaped(found[1]), text)


def _escaped(code: str) -> str:
    return chr(int(code, 8)) if code.isdigit() and code < "8" else _ESCAPES.get(code, code)
