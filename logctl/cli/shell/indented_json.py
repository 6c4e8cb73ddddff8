"""Formats JSON exactly as `json.dumps(indent=2)` does, but in pieces, so that a long list is never held as one text.

`JSONEncoder.iterencode` also gives pieces, but does not use the encoder in C.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from itertools import batched


def indented_pieces(value: object, ensure_ascii: bool, margin: str = "\n", entries: int = 500) -> Iterator[str]:
    """Yield the text of a value in pieces. `margin`: the line break and indentation of the value's own level.
    `entries`: how many entries of a list make one piece."""

    def encode(part: object) -> str:
        return json.dumps(part, indent=2, ensure_ascii=ensure_ascii, check_circular=False).replace("\n", margin)

    if isinstance(value, dict) and value:
        for index, (key, entry) in enumerate(value.items()):
            yield ("," if index else "{") + encode({key: None})[1:].removesuffix(f"null{margin}}}")
            yield from indented_pieces(entry, ensure_ascii, margin + "  ", entries)
        yield margin + "}"
    elif isinstance(value, list | tuple) and value:
        for index, batch in enumerate(batched(value, entries, strict=False)):
            yield ("," if index else "[") + encode(batch)[1:].removesuffix(margin + "]")
        yield margin + "]"
    else:
        yield encode(value)
