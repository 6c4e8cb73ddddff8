"""docs/reference/settings.md lists what the catalogues of settings say."""

from __future__ import annotations

from tools.settings_page import PAGE, page


def test_the_settings_page_is_current() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "write it again with: python -m tools.settings_page"
