"""Writes the generated tables inside hand-written pages.

`<!-- generated: MODULE.FUNCTION -->` starts such a table, and `<!-- end of generated -->` ends it. The function, in the
folder `tables`, returns the Markdown between the two comments.
"""

from __future__ import annotations

import re
from importlib import import_module
from pathlib import Path

DOCS = Path(__file__).parents[1] / "docs"
_TABLE = re.compile(r"(?s)(<!-- generated: (\w+)\.(\w+) -->\n).*?(<!-- end of generated -->)")


def pages_with_tables() -> list[Path]:
    return sorted(page for page in DOCS.rglob("*.md") if _TABLE.search(page.read_text(encoding="utf-8")))


def current_text(page: Path) -> str:
    """Return the page with its tables generated again."""

    def fill(table: re.Match[str]) -> str:
        start, module, function, end = table.groups()
        return f"{start}\n{getattr(import_module(f'tools.tables.{module}'), function)()}\n{end}"

    return _TABLE.sub(fill, page.read_text(encoding="utf-8"))


def write() -> None:
    for page in pages_with_tables():
        page.write_text(current_text(page), encoding="utf-8")


if __name__ == "__main__":
    write()
