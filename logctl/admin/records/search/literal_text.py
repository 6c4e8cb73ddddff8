"""Finds a text in a record as any view may show the record: laid out, decoded, escaped or in hexadecimal. Pure.

A new view needs its condition in `row_bounds.py` too, or the prefilter would drop its matches.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from typing import Final

from logctl.admin.listings.text import neutral
from logctl.admin.records.decoding import PayloadDecoder, is_text
from logctl.admin.records.json_layout import json_lines
from logctl.admin.records.number_headers import readable_headers
from logctl.admin.records.schemas import SchemaUnavailable
from logctl.wire.records import Record

_PIECES: Final = re.compile(r"\s+|[][{}:,=]|[^][{}:,=\s]+")
_PUNCTUATION: Final = frozenset("[]{}:,=")
HEXADECIMAL: Final = re.compile(r"[0-9a-fA-F]{8,}")
"""Fewer digits would occur in most binary data."""
_ESCAPES: Final = re.compile(r'(?:\\(?:u[0-9a-fA-F]{4}|["\\/bfnrt]))+')


def literal_pattern(text: str) -> re.Pattern[str]:
    """Return a pattern for the text in any case, with any blanks between words and around the punctuation of JSON."""
    parts: list[str] = []
    previous, has_blank = "", False
    for piece in _PIECES.findall(text):
        if piece.isspace():
            has_blank = True
            continue
        if previous and not _PUNCTUATION.isdisjoint((previous, piece)):
            parts.append(r"\s*+")
        elif has_blank:
            parts.append(r"\s++" if previous else r"\s")
        parts.append(re.escape(piece))
        previous, has_blank = piece, False
    return re.compile("".join(parts) + r"\s" * has_blank, re.IGNORECASE)


def _unescaped(text: str) -> str:
    """Return the text with characters in place of JSON's escapes."""
    return _ESCAPES.sub(lambda escapes: json.loads(f'"{escapes[0]}"'), text)


def _with_usual_escapes(text: str) -> str:
    """Return the text with only the escapes that JSON requires, each in its shortest form."""
    return _ESCAPES.sub(lambda escapes: json.dumps(_unescaped(escapes[0]), ensure_ascii=False)[1:-1], text)


def stored_texts(data: bytes) -> tuple[str, ...]:
    """Return the data as it is stored and, if it has escapes that JSON does not require, also without these."""
    return spellings_of(data.decode("utf-8", "surrogateescape"))


def spellings_of(text: str) -> tuple[str, ...]:
    """Return the text, and its forms without the escapes that JSON does not require, also in JSON inside JSON."""
    if "\\\\u" in text:
        return text, _with_usual_escapes(text), _with_usual_escapes(_unescaped(text))
    return (text, _with_usual_escapes(text)) if "\\u" in text or "\\/" in text else (text,)


def printed_texts(data: bytes, decoder: PayloadDecoder) -> Iterator[str]:
    """Yield the data as --decode prints it, if a schema decodes it. Raises SchemaUnavailable."""
    if decoder.has_schema(data):
        try:
            yield decoder.printed(data)
        except SchemaUnavailable:
            raise
        except ValueError:
            return


def decoded_texts(data: bytes, decoder: PayloadDecoder) -> Iterator[str]:
    """Yield the data as JSON if a schema decodes it. Raises SchemaUnavailable."""
    if decoder.has_schema(data):
        try:
            yield json.dumps(decoder.structure(data), ensure_ascii=False)
        except SchemaUnavailable:
            raise
        except ValueError, RecursionError:
            return


def _other_texts(data: bytes, stored: str, decoder: PayloadDecoder, has_escapes: bool) -> Iterator[str]:
    """Yield the data as views show it. `has_escapes`: the searched text has a backslash."""
    for decoded in decoded_texts(data, decoder):
        yield from spellings_of(decoded)
    if "\\\\u" in stored:
        yield _unescaped(_unescaped(stored))
    if "\\" in stored:
        yield _unescaped(stored)
        yield _with_usual_escapes(stored)
    if "\\u" in stored or "\x7f" in stored:
        yield "".join(f"{name and f'{name}:'}{value}{comma}" for _, name, value, comma in json_lines(stored))
    if has_escapes:
        yield from (neutral(data.decode("utf-8", "backslashreplace")), json.dumps(stored, ensure_ascii=False))


def containing(text: str, decoder: PayloadDecoder) -> Callable[[Record], bool]:
    """Return a test of whether a record's key, value or headers show the text."""
    spellings = dict.fromkeys((text, _with_usual_escapes(text)))
    search = re.compile("|".join(literal_pattern(spelling).pattern for spelling in spellings), re.IGNORECASE).search
    digits = text.replace(" ", "").lower()
    has_escapes, is_hexadecimal = "\\" in text, HEXADECIMAL.fullmatch(digits) is not None

    def is_in(data: bytes | None) -> bool:
        if data is None:
            return False
        stored = data.decode("utf-8", "surrogateescape")
        if search(stored):
            return True
        may_differ = has_escapes or "\\" in stored or decoder.has_schema(data)
        if may_differ and any(map(search, _other_texts(data, stored, decoder, has_escapes))):
            return True
        return is_hexadecimal and digits in data.hex() and not is_text(data, len(data))

    def test(record: Record) -> bool:
        if is_in(record.value) or is_in(record.key):
            return True
        if not record.headers:
            return False
        shown = readable_headers(record.headers)
        pairs = (f"{name}={'null' if data is None else data.decode(errors='replace')}" for name, data in shown)
        return search(", ".join(pairs)) is not None or any(is_in(data) for _, data in record.headers)

    return test
