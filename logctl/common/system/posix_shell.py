"""Command lines for a POSIX shell that are safe to show and exact when pasted: control characters stand in $'...'."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterable, Sequence
from typing import Final

from logctl.common.control_characters import needs_escapes
from logctl.common.errors import UsageError

_QUOTED: Final = r"""\$'(?:\\.|[^'\\])*'|'[^']*'|"[^"]*\""""
_WORD: Final = rf"""(?:{_QUOTED}|[^\s'"])+"""
_ESCAPE: Final = rb"\\(?:x([0-9a-fA-F]{2})|([\\']))"


def quote(word: str) -> str:
    """The word for a POSIX shell. Escapes are UTF-8 bytes, which mean the same in every locale."""
    if not needs_escapes(word):
        return shlex.quote(word)
    return f"$'{''.join(map(_escaped, word))}'"


def _escaped(character: str) -> str:
    if not needs_escapes(character):
        return f"\\{character}" if character in "\\'" else character
    return "".join(f"\\x{byte:02x}" for byte in character.encode("utf-8", "surrogateescape"))


def join(words: Iterable[str]) -> str:
    return " ".join(map(quote, words))


def split(line: str) -> list[str]:
    """The reverse of `join`. Raises UsageError."""
    return [unquote(word) for word in quoted_words(line)]


def quoted_words(line: str) -> list[str]:
    """The words with their quotation marks. Raises UsageError."""
    if re.sub(_WORD, "", line).strip():
        raise UsageError("a quotation mark is not closed in the input")
    return re.findall(_WORD, line)


def unquote(word: str) -> str:
    """The text of a word of `quoted_words`."""
    return re.sub(_QUOTED, lambda found: _unquoted_part(found[0]), word)


def _unquoted_part(part: str) -> str:
    if not part.startswith("$"):
        return part[1:-1]
    escaped = part[2:-1].encode("utf-8", "surrogateescape")
    plain = re.sub(_ESCAPE, lambda found: found[2] or bytes([int(found[1], 16)]), escaped)
    return plain.decode("utf-8", "surrogateescape")


def program_line(path: str, *arguments: str) -> str:
    """Return the command that runs the program at this path."""
    return join([path, *arguments])


def chain(commands: Sequence[str]) -> str:
    """Return a line that runs the commands up to the first failure."""
    return " && ".join(commands)


def print_lines(lines: Iterable[str]) -> str:
    """Return the start of a pipeline that passes these lines on."""
    return f"printf '%s\\n' {join(lines)}"
