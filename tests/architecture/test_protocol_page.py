"""docs/reference/protocol.md says what the handlers say."""

from __future__ import annotations

from pathlib import Path

from tools.protocol_page import page

PAGE = Path(__file__).parents[2] / "docs/reference/protocol.md"


def test_the_protocol_page_is_current() -> None:
    assert PAGE.read_text(encoding="utf-8") == page(), "write it anew with: .ci/generate"
