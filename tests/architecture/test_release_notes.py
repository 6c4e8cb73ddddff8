"""The manual describes the present product, and leaves its history to the changelog and the upgrade guide."""

from __future__ import annotations

import re

from support.manual import DOCS, ROOT

from logctl import __version__

CHANGELOG = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8")
MAY_NAME_RELEASES = {"upgrading.md", "releasing.md", "performance.md"}
"""Besides the pages about releases, measurements say which release was measured."""


def test_other_pages_name_no_release():
    releases = [folder.name.removeprefix("v") for folder in ROOT.glob("tests/released/v*.*.*")]
    releases.append(__version__.removesuffix(".dev0"))
    numbers = "|".join(map(re.escape, releases))
    named = re.compile(rf"\b(?:logctl|[Rr]eleases?)\s+0\.\d|(?<![\d.])(?:{numbers})(?!\.?\d)")
    pages = [page for page in DOCS.rglob("*.md") if page.name not in MAY_NAME_RELEASES]
    assert [(page, text) for page in pages for text in named.findall(page.read_text(encoding="utf-8"))] == []


def test_a_release_has_at_most_five_highlights():
    sections = re.findall(r"(?ms)^### Highlights$(.*?)^#", CHANGELOG)
    assert max(section.count("\n- ") for section in sections) <= 5
