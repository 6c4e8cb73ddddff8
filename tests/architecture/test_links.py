"""What the pages link to or name is there: files, headings, source files."""

from __future__ import annotations

import re
from functools import cache
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGES = sorted([*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md")])


@cache
def anchors(page: Path) -> set[str]:
    """The anchors of a page's headings, as GitHub makes them."""
    headings = re.findall(r"^#+ (.+)$", page.read_text(encoding="utf-8"), re.MULTILINE)
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in headings}


def mentions(pattern: str) -> list[tuple[Path, str]]:
    found = [(page, text) for page in PAGES for text in re.findall(pattern, page.read_text(encoding="utf-8"))]
    assert found
    return found


def resolves(page: Path, link: str) -> bool:
    name, _, anchor = link.partition("#")
    target = page.parent / name if name else page
    return target.exists() and (not anchor or anchor in anchors(target))


def test_links_lead_to_a_file_and_a_heading() -> None:
    links = mentions(r"\]\(([^)\s]+)\)")
    assert [(page, link) for page, link in links if "://" not in link and not resolves(page, link)] == []


def test_source_files_that_are_named_exist() -> None:
    """Files are named from the repository's root, from `logctl/`, or on the page of the protocol from the broker."""
    folders = (ROOT, ROOT / "logctl", ROOT / "logctl" / "engine" / "broker")
    named = mentions(r"`((?:[a-z_]+/)+[a-z_]+\.(?:py|txt))`")
    assert [(page, name) for page, name in named if not any((folder / name).exists() for folder in folders)] == []


def test_the_map_has_every_folder() -> None:
    page = (ROOT / "docs/internals/folders.md").read_text(encoding="utf-8")
    parts = (path.parent.relative_to(ROOT / "logctl") for path in ROOT.glob("logctl/**/__init__.py"))
    folders = {f"{part.as_posix()}/" for part in parts if len(part.parts) in (1, 2) or "broker" in part.parts[1:2]}
    below = ("wire/", "admin/changes/", "engine/broker/groups/")
    assert [name for name in sorted(folders) if f"`{name}`" not in page and not name.startswith(below)] == []
