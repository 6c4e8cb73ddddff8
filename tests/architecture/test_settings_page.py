"""docs/reference/settings.md lists what the catalogues of settings say."""

from __future__ import annotations

from support.generators.settings_page import PAGE, page


def test_the_settings_page_is_current() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), (
        "write it again with: PYTHONPATH=tests python tests/support/generators/settings_page.py"
    )
