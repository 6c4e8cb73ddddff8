"""The generated tables of the manual say what the code says."""

from __future__ import annotations

import pytest

from tools.page_tables import DOCS, current_text, pages_with_tables


@pytest.mark.parametrize("page", pages_with_tables(), ids=lambda page: str(page.relative_to(DOCS)))
def test_the_tables_are_current(page):
    assert page.read_text(encoding="utf-8") == current_text(page), "write them again with: .ci/generate"
