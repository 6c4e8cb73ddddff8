"""Java's .properties syntax, as java.util.Properties reads it, with the line each pair stands on.

    name=value      '=', ':' or white space separates; white space around the separator does not count
    # note  ! note  comments, where a line begins with them
    name = a\\       a line that ends in an odd number of backslashes goes on in the next, whose indentation is dropped
    \\t \\n \\u00e9    escapes, in names and in values; any other escaped character stands for itself

A file is UTF-8. Comments may have any bytes, such as ISO 8859-1, in which Java's tools write them. Java
keeps blanks behind a value; Apache Kafka then trims every setting, and so does `read`. On Windows, a path
that begins with a drive and a single backslash is taken as it stands.

Why not the package `javaproperties`: importing it takes 45 ms (it brings urllib and an XML parser), half of what a
whole command takes. The tests hold this module against java.util.Properties.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import CODE_PAGE, SAVE_AS_UTF_8, decoded, read_bytes
from logctl.common.system.paths import is_unescaped_path

_NAME_MAX: Final = 1000
_BLANK: Final = " \t\f"
_TRIMMED: Final = "".join(map(chr, range(0x21)))
"""What java.lang.String.trim removes."""
_UNDECODED: Final = re.compile("[\udc80-\udcff]")
_ESCAPES: Final = {"t": "\t", "n": "\n", "r": "\r", "f": "\f"}


class Pair(NamedTuple):
    """One property. `line`: the number of the line it begins on."""

    name: str
    value: str
    line: int


def read(path: str, purpose: str = "") -> list[Pair]:
    """The pairs of a file in order, repeated names included, as Apache Kafka takes them. `purpose`: the option that
    names the file. Raises UsageError naming file and line."""
    return parse_file(read_bytes(path, purpose, SETTINGS_MAX_BYTES), path)


def parse_file(data: bytes, source: str) -> list[Pair]:
    """The same for the bytes of the file `source`."""
    text = decoded(data, source, errors="surrogateescape")
    for number, line in _logical_lines(text):
        if _UNDECODED.search(line):
            hint = f"write letters outside ASCII as escapes such as \\u00fc, which Java reads too, or {SAVE_AS_UTF_8}"
            raise UsageError(f"{source}, line {number}: {CODE_PAGE}", hint)
    return parse_settings(text, source)


def parse_settings(text: str, source: str) -> list[Pair]:
    """The same for a text that came from `source`."""
    return [pair._replace(value=trimmed(pair.value)) for pair in parse(text, source)]


def trimmed(value: str) -> str:
    """A setting's value as Apache Kafka takes it."""
    return value.strip(_TRIMMED)


def parse(text: str, source: str) -> list[Pair]:
    """The pairs as java.util.Properties has them. Raises UsageError."""
    return [_pair(line, number, source) for number, line in _logical_lines(text)]


def _logical_lines(text: str) -> Iterator[tuple[int, str]]:
    begun, so_far = 0, ""
    for number, natural in enumerate(text.split("\n"), 1):
        line = natural.lstrip(_BLANK)
        if not begun and (not line or line[0] in "#!"):
            continue
        begun, so_far = begun or number, so_far + line
        if _goes_on(line):
            so_far = so_far[:-1]
            continue
        yield begun, so_far
        begun, so_far = 0, ""
    if begun and so_far:
        yield begun, so_far


def _goes_on(line: str) -> bool:
    return (len(line) - len(line.rstrip("\\"))) % 2 == 1


def _pair(line: str, number: int, source: str) -> Pair:
    end = _end_of_name(line)
    rest = line[end:].lstrip(_BLANK)
    if rest[:1] in ("=", ":"):
        rest = rest[1:].lstrip(_BLANK)
    where = f"{source}, line {number}"
    name = _unescaped(line[:end], where)
    hint = "write each property on its own line as name=value"
    if not name:
        raise UsageError(f"{where}: there is no property name before the separator (= or :)", hint)
    if len(name) > _NAME_MAX:
        raise UsageError(f"{where}: the property name has over {_NAME_MAX} characters", hint)
    return Pair(name, rest if is_unescaped_path(rest) else _unescaped(rest, where), number)


def _end_of_name(line: str) -> int:
    position = 0
    while position < len(line) and line[position] not in "=:" + _BLANK:
        position += 2 if line[position] == "\\" else 1
    return min(position, len(line))


def _unescaped(text: str, where: str) -> str:
    if "\\" not in text:
        return text
    parts, position = [], 0
    while (slash := text.find("\\", position)) >= 0:
        parts.append(text[position:slash])
        escaped = text[slash + 1 : slash + 2]
        if escaped == "u":
            parts.append(_code_unit(text[slash + 2 : slash + 6], where))
            position = slash + 6
        else:
            parts.append(_ESCAPES.get(escaped, escaped))
            position = slash + 2
    joined = "".join((*parts, text[position:]))
    # Characters beyond the first plane are written as two halves.
    return joined.encode("utf-16", "surrogatepass").decode("utf-16", "replace")


def _code_unit(digits: str, where: str) -> str:
    try:
        return chr(int(digits, 16)) if len(digits) == 4 and digits.isalnum() else _no_code_unit(where)
    except ValueError:
        return _no_code_unit(where)


def _no_code_unit(where: str) -> str:
    raise UsageError(f"{where}: \\u is not followed by four hexadecimal digits", "write a literal backslash as \\\\")


def escaped(value: str) -> str:
    """A value as Java's properties format wants it: Java reads such a file as Latin-1."""
    text = value.replace("\\", "\\\\").replace("\n", "\\n")
    text = re.sub(r"[^\x00-\x7f]", lambda found: json.dumps(found[0])[1:-1], text)
    return "\\" + text if text.startswith(" ") else text
