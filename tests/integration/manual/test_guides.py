"""Each guide works from its first command to its result, and prints what it shows."""

from __future__ import annotations

import pytest
from support.manual import DOCS, ROOT, blocks, new_user

GUIDES = sorted(f"guides/{page.name}" for page in DOCS.glob("guides/*.md"))


def has_own_test(page: str) -> bool:
    """Guides that need a JVM, machines or another language name their test in a comment."""
    _, named, rest = (DOCS / page).read_text(encoding="utf-8").partition("<!-- tested by: ")
    assert not named or page in (ROOT / rest.partition(" -->")[0]).read_text(encoding="utf-8")
    return bool(named)


@pytest.mark.parametrize("page", [page for page in GUIDES if not has_own_test(page)])
def test_the_guide_prints_what_it_shows(page, tmp_path):
    assert any(block.language == "sh" and block.shown and not block.note.startswith("skip") for block in blocks(page))
    with new_user(tmp_path) as shell:
        shell.follow(page)
