"""Text from a cluster, made harmless: control characters and direction marks are spelt out, so that no name, message or
record can move the cursor, change colours or turn a line around."""

from __future__ import annotations

from functools import cache
from typing import Final

from logctl.common.control_characters import CONTROL_CODES

_SHOWN: Final = {code: f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}" for code in CONTROL_CODES}
_SHOWN_IN_TEXT: Final = {code: shown for code, shown in _SHOWN.items() if chr(code) not in "\n\t"}


def neutral(text: str) -> str:
    """The text on one line, with control characters and direction marks (the means of terminal tricks) spelt out."""
    return text if text.isascii() and text.isprintable() else _encodable(text.translate(_SHOWN))


def neutral_text(text: str) -> str:
    """As `neutral`, but line breaks and tabs stay."""
    return _encodable(text.translate(_SHOWN_IN_TEXT))


def neutral_json(text: str) -> str:
    """JSON escapes the old control characters by itself; this adds the newer ones, where only strings can hold them."""
    return text if text.isascii() else text.translate(_shown_in_json())


@cache
def _shown_in_json() -> dict[int, str]:
    return {code: f"\\u{code:04x}" for code in (*CONTROL_CODES, *range(0xD800, 0xE000)) if code >= 0x7F}


def _encodable(text: str) -> str:
    return text.encode("utf-8", "backslashreplace").decode()
