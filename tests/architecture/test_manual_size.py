"""The README and each guide stay short. Words are counted as `wc -w` counts them, without generated tables."""

from __future__ import annotations

import re
from pathlib import Path

from support.manual import DOCS, ROOT


def written_words(page: Path) -> int:
    text = page.read_text(encoding="utf-8")
    return len(re.sub(r"(?s)<!-- generated: .*?<!-- end of generated -->", "", text).split())


def test_the_readme_has_at_most_900_words():
    assert written_words(ROOT / "README.md") <= 900


def test_a_guide_has_at_most_1500_words():
    words = {page.name: written_words(page) for page in DOCS.glob("guides/*.md")}
    assert max(words.values()) <= 1500, words


def test_the_first_page_links_to_every_page_of_the_navigation():
    navigation = (ROOT / "mkdocs.yml").read_text(encoding="utf-8").partition("\nnav:")[2]
    linked = re.findall(r"\]\(([^)#]+)", (DOCS / "index.md").read_text(encoding="utf-8"))
    assert set(re.findall(r"- (\S+\.md)", navigation)) <= set(linked)
