"""The characters that are never sent to a terminal as they are, because they can falsify what the terminal shows."""

from __future__ import annotations

from typing import Final

_CONTROLS: Final = [*range(0x20), *range(0x7F, 0xA0)]
_DIRECTIONS: Final = [0x061C, 0x200E, 0x200F, *range(0x202A, 0x202F), *range(0x2066, 0x206A)]
CONTROL_CODES: Final = frozenset(_CONTROLS + _DIRECTIONS)


def needs_escapes(text: str) -> bool:
    """Return whether the text has a control character, a direction mark or a surrogate."""
    return any(code in CONTROL_CODES or 0xD800 <= code <= 0xDFFF for code in map(ord, text))
