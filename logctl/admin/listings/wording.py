"""Words that sentences about plans and findings share."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from typing import Final


def counted(number: int, noun: str) -> str:
    """(1, 'topic') -> '1 topic', (1200, 'topic') -> '1,200 topics'."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def join_names(names: Iterable[object], shown: int = 3) -> str:
    """'a, b, c and 4 more'."""
    texts = [str(name) for name in names]
    more = f" and {len(texts) - shown:,} more" if len(texts) > shown else ""
    return ", ".join(texts[:shown]) + more


def with_noun(noun: str, names: Collection[object], shown: int = 3) -> str:
    """'topic a', 'topics a, b, c and 4 more'."""
    return f"{noun}{'' if len(names) == 1 else 's'} {join_names(names, shown)}"


def with_letters(name: str) -> str:
    """Decode the printable characters in the stored name of a quota or ACL, whose quoted parts are ASCII-only JSON."""
    import json

    def decoded(escape: re.Match[str]) -> str:
        character: str = json.loads(f'"{escape[0]}"')
        return character if character.isprintable() and not character.isascii() else escape[0]

    escapes = r"\\\\|\\ud[89ab][0-9a-f]{2}\\ud[c-f][0-9a-f]{2}|\\u[0-9a-f]{4}"
    return re.sub(r'"(?:[^"\\]|\\.)*"', lambda quoted: re.sub(escapes, decoded, quoted[0]), name)


def first_paragraph(text: str) -> str:
    """On one line."""
    return text.strip().split("\n\n")[0].replace("\n", " ")


def last_lines(text: str, count: int = 3, width: int = 500) -> str:
    """The end of a command's output as one line. The last line alone is often advice, as that of systemctl."""
    lines = [line.strip() for line in text.split("\n") if line.strip() and not line.startswith("hint: ")]
    return "; ".join(line if len(line) <= width else f"{line[:width]}..." for line in lines[-count:])


_COMMAND: Final = r"`logctl\s[^`]+`[^`.,;]*"
_COMMAND_LIST: Final = rf"(?<=:) ({_COMMAND}(?:, {_COMMAND}){{2,}})(?:\. |$)"


def procedure_lines(text: str) -> list[str]:
    """Return the text as lines. Three or more commands after a colon get an indented line each."""
    lines = []
    for number, part in enumerate(re.split(_COMMAND_LIST, text)):
        if number % 2:
            lines += [f"  {step}" for step in re.findall(_COMMAND, part)]
        elif part or not lines:
            lines.append(part)
    return lines
