"""The examples of the README."""

from __future__ import annotations

import re

from support.manual import ROOT, blocks

README = "../README.md"


def duties() -> list[str]:
    """Return the commands in the table of daily duties."""
    return re.findall(r"(?m)^\| \[.*\| `(logctl .*)` \|$", (ROOT / "README.md").read_text(encoding="utf-8"))


def example(words: str) -> str:
    """Return the only fenced block that has these words."""
    (text,) = (block.text for block in blocks(README) if words in block.text)
    return text
