"""Formats JSON exactly as `json.dumps(indent=2)` does, but several times faster for long lists of flat objects.

In Python 3.11, the encoder in C cannot indent. It can format a flat object, with the indentation as its separator.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from functools import cache
from typing import Final

_SCALARS: Final = frozenset({str, int, float, bool, type(None)})


def indented_pieces(value: object, ensure_ascii: bool, margin: str = "\n") -> Iterator[str]:
    """Yield the text of a value in pieces. `margin`: the line break and indentation of the value's own level."""
    inner = margin + "  "
    encode = _encoder(ensure_ascii, inner)
    if not isinstance(value, dict | list | tuple) or not value:
        yield encode(value)
    elif isinstance(value, dict):
        if _SCALARS.issuperset(map(type, value.values())):
            yield f"{{{inner}{encode(value)[1:-1]}{margin}}}"
            return
        opening, flat = "{", {}
        for key, entry in value.items():
            is_scalar = type(entry) in _SCALARS
            flat[key] = entry if is_scalar else None
            if not is_scalar:
                yield opening + inner + encode(flat)[1:].removesuffix("null}")
                yield from indented_pieces(entry, ensure_ascii, inner)
                opening, flat = ",", {}
        yield f",{inner}{encode(flat)[1:-1]}{margin}}}" if flat else margin + "}"
    else:
        for index, entry in enumerate(value):
            yield ("," if index else "[") + inner
            yield from indented_pieces(entry, ensure_ascii, inner)
        yield margin + "]"


@cache
def _encoder(ensure_ascii: bool, margin: str) -> Callable[[object], str]:
    return json.JSONEncoder(ensure_ascii=ensure_ascii, check_circular=False, separators=("," + margin, ": ")).encode
