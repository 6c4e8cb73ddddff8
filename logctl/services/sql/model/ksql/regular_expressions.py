"""Java's regular expressions in the syntax of DuckDB's RE2. Pure.

Unlike Java, RE2 finds no empty match directly after a match, its `$` does not match before a final newline, and its
`(?i)` covers Unicode.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

_POSIX_NAMES: Final = "Lower Upper ASCII Alpha Digit Alnum Punct Graph Print Blank Cntrl XDigit Space"
_POSIX_CLASSES: Final = {
    rf"\{letter}{{{name}}}": f"[:{sign}{name.lower()}:]"
    for name in _POSIX_NAMES.split()
    for letter, sign in (("p", ""), ("P", "^"))
}
_ESCAPE: Final = r"\\Q.*?(?:\\E|\Z)|\\[pP]\{\w+\}|\\."
_TOKEN: Final = re.compile(rf"(?s){_ESCAPE}|\[\^?\]?|\(\?P?<([A-Za-z]\w*)>|\(\??|.")
_CLASS_TOKEN: Final = re.compile(rf"(?s){_ESCAPE}|\[:\^?[a-z]+:\]|&&|.")


class Re2Pattern(NamedTuple):
    """`groups`: the numbers of the named groups. `has_class_operators`: a character class has another class or `&&`
    inside, which Java and RE2 read differently."""

    text: str
    groups: dict[str, int]
    has_class_operators: bool


def re2_pattern(java_pattern: str) -> Re2Pattern:
    """Translate named groups and POSIX classes. All else stays, also what is not valid."""
    parts: list[str] = []
    groups: dict[str, int] = {}
    position = group_count = 0
    is_in_class = has_class_operators = False
    while match := (_CLASS_TOKEN if is_in_class else _TOKEN).match(java_pattern, position):
        token, position = match[0], match.end()
        if token in _POSIX_CLASSES:
            token = _POSIX_CLASSES[token] if is_in_class else f"[{_POSIX_CLASSES[token]}]"
        elif is_in_class:
            has_class_operators |= token.startswith(("[", "&&"))
            is_in_class = token != "]"
        elif match[1]:
            group_count += 1
            groups[match[1]], token = group_count, f"(?P<{match[1]}>"
        else:
            group_count += token == "("
            is_in_class = token.startswith("[")
        parts.append(token)
    return Re2Pattern("".join(parts), groups, has_class_operators)
