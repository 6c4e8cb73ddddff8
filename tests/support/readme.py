"""The examples of the README."""

from __future__ import annotations

import re

from support.manual import ROOT, blocks

_TEXT = (ROOT / "README.md").read_text(encoding="utf-8")


def duties() -> list[str]:
    """Return the commands in the table of daily duties."""
    return re.findall(r"(?m)^\| \[.*\| `(logctl .*)` \|$", _TEXT)


def example(words: str) -> str:
    """Return the only fenced block that has these words."""
    (text,) = (block.text for block in blocks("../README.md") if words in block.text)
    return text


def inline_command(start: str) -> str:
    """Return the only command in the running text that starts with these words."""
    (command,) = re.findall(f"`({start}[^`]*)`", _TEXT)
    return command
