"""Command lines for PowerShell that are safe to show and exact when pasted. `posix_shell` has the same functions.

The syntax is that of Windows PowerShell 5.1, which later versions read too. Before 7.3, however, PowerShell drops empty
arguments and double quotation marks when it starts a program; no spelling of those suits all versions.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from logctl.common.control_characters import needs_escapes
from logctl.common.errors import UsageError

_BARE: Final = r"(?a)-\w*|(?:--|[\w./\\])[\w+=:./\\-]*"
"""After a single dash, PowerShell would split the word at a dot or a colon."""
_APOSTROPHE: Final = "['‘’‚‛]"
_SPECIAL_IN_DOUBLE_QUOTES: Final = '`$"“”„'
_WORD: Final = r"""'(?:''|[^'])*'|"(?:`.|[^"`])*"|[^\s'"]+"""
_ESCAPE: Final = r"`(.)|\$\(\[char\](\d+)\)"


def quote(word: str) -> str:
    """Return the word as one argument. A control character is written as an expression: "$([char]27)"."""
    if re.fullmatch(_BARE, word):
        return word
    return f'"{"".join(map(_escaped, word))}"' if needs_escapes(word) else _literal(word)


def _literal(word: str) -> str:
    return "'" + re.sub(_APOSTROPHE, r"\g<0>\g<0>", word) + "'"


def _escaped(character: str) -> str:
    if needs_escapes(character):
        return f"$([char]{ord(character)})"
    return f"`{character}" if character in _SPECIAL_IN_DOUBLE_QUOTES else character


def join(words: Iterable[str]) -> str:
    return " ".join(map(quote, words))


def split(line: str) -> list[str]:
    """Return the words of a line that `join` made. Raises UsageError."""
    if re.sub(_WORD, "", line).strip():
        raise UsageError("a quotation mark is not closed in the input")
    return [_unquote(word) for word in re.findall(_WORD, line)]


def _unquote(word: str) -> str:
    if word.startswith("'"):
        return re.sub(rf"({_APOSTROPHE})\1", r"\1", word[1:-1])
    if word.startswith('"'):
        return re.sub(_ESCAPE, lambda found: found[1] or chr(int(found[2])), word[1:-1])
    return word


def program_line(path: str, *arguments: str) -> str:
    """Return the command that runs the program at this path. Without `&`, a quoted path would only be a string."""
    return ("" if quote(path) == path else "& ") + join([path, *arguments])


def chain(commands: Sequence[str]) -> str:
    """Return a line that runs the commands up to the first failure. Version 5.1 has no `&&`."""
    return "; if ($?) { ".join(commands) + "; }" * (len(commands) - 1)


def print_lines(lines: Iterable[str]) -> str:
    """Return the start of a pipeline that passes these lines on."""
    return ", ".join(quote(line) if needs_escapes(line) else _literal(line) for line in lines)
