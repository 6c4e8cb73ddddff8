"""Text from a cluster, made harmless: control characters and direction marks are spelt out, so that no name, message or
record can move the cursor, change colours or turn a line around."""

from __future__ import annotations

from functools import cache
from typing import Final

_CONTROLS: Final = [*range(0x20), *range(0x7F, 0xA0)]
_DIRECTIONS: Final = [0x061C, 0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A)]
_SHOWN: Final = {code: f"\\x{code:02x}" if code < 0x100 else f"\\u{code:04x}" for code in _CONTROLS + _DIRECTIONS}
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
    return {code: f"\\u{code:04x}" for code in (*range(0x7F, 0xA0), *_DIRECTIONS, *range(0xD800, 0xE000))}


def _encodable(text: str) -> str:
    return text.encode("utf-8", "backslashreplace").decode()
