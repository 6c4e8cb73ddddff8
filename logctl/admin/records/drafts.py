"""Keys, values and headers as text that can be edited, and the bytes that the edited text stands for. Pure.

Bytes are offered as text only if the text gives the same bytes again; everything else is hexadecimal.
"""

from __future__ import annotations

import json
import re
from functools import lru_cache
from typing import Final

from logctl.admin.listings.text import neutral_text
from logctl.admin.records.json_layout import indented, is_json, json_lines, split_at_scalars
from logctl.admin.records.numbers import NUMBER_FORMATS, number_bytes, number_text
from logctl.common.errors import UsageError
from logctl.wire.records import Headers

JSON: Final = "json"
TEXT: Final = "text"
HEX: Final = "hex"
NULL: Final = "null"
SCHEMA: Final = "schema"
"""JSON that a schema of the registry encodes."""
EDITED_BYTES_MAX: Final = 64 << 10
_DEPTH_MAX: Final = 40
_HEX_SUFFIX: Final = ":hex"
_LINE_SEPARATORS: Final = re.compile("[\u2028\u2029]")
HEADER_FORMS: Final = "headers as name=text, name:hex=00ff, or name alone for a null value"


def form_of(data: bytes | None, *, one_line: bool = False) -> str:
    """The form in which the bytes are edited best."""
    if data is None:
        return NULL
    if not one_line and as_text(data, JSON) is not None:
        return JSON
    text = as_text(data, TEXT)
    return HEX if text is None or (one_line and ("\n" in text or "\t" in text)) else TEXT


def as_text(data: bytes, form: str) -> str | None:
    """None if the bytes have no such form."""
    if form == HEX:
        return data.hex(" ")
    try:
        if form in NUMBER_FORMATS:
            return number_text(data, form)
        text = data.decode()
    except ValueError:
        return None
    if form == TEXT:
        return text if neutral_text(text) == text and not _LINE_SEPARATORS.search(text) else None
    lines = list(json_lines(text, keep_escapes=True)) if is_json(text) else []
    if not lines or max(line.depth for line in lines) > _DEPTH_MAX:
        return None
    return _LINE_SEPARATORS.sub(lambda found: f"\\u{ord(found[0]):04x}", indented(lines))


def as_bytes(text: str, form: str, part: str, original: bytes | None = None) -> bytes | None:
    """JSON gets the spacing of `original` if it has the same structure, and is compact otherwise. `part` names the text
    in errors. Raises UsageError."""
    if form == NULL:
        return None
    try:
        if form == HEX:
            return bytes.fromhex(text)
        if form in NUMBER_FORMATS:
            return number_bytes(text, form)
        if form == SCHEMA:
            text = _compact(text)
        if form == JSON:
            compact = _compact(text)
            text = spaced_like(text, original) or compact
        return text.encode()
    except ValueError as error:
        reason = "write two hexadecimal digits for each byte" if form == HEX else str(error)
        raise UsageError(f"{part} is not valid {'JSON' if form in (JSON, SCHEMA) else form}: {reason}") from None


def spaced_like(text: str, original: bytes | None) -> str | None:
    """The original JSON with the names and scalars that were edited in the text; None if the structure differs."""
    if not original or len(original) > EDITED_BYTES_MAX or (parts := _json_parts(original)) is None:
        return None
    offered, written, gaps = parts
    edited, edited_gaps = split_at_scalars(text)
    if _structure(edited_gaps) != _structure(gaps):
        return None
    scalars = [old if new == shown else new for old, shown, new in zip(written, offered, edited, strict=True)]
    return "".join(gap + scalar for gap, scalar in zip(gaps, [*scalars, ""], strict=True))


@lru_cache(maxsize=1)
def _json_parts(data: bytes) -> tuple[list[str], list[str], list[str]] | None:
    """The scalars as the editor offers them and as they are written, and the text around the latter."""
    offered = as_text(data, JSON)
    return None if offered is None else (split_at_scalars(offered)[0], *split_at_scalars(data.decode()))


def _structure(gaps: list[str]) -> str:
    return "".join("0".join(gaps).split())


def _compact(text: str) -> str:
    from logctl.common.files.json_text import refuse_constant

    try:
        json.loads(text, parse_int=len, parse_float=len, parse_constant=refuse_constant)
    except json.JSONDecodeError as error:
        raise ValueError(f"{error.msg.lower()} (line {error.lineno}, column {error.colno})") from None
    except RecursionError:
        raise ValueError("the JSON is nested too deeply") from None
    lines = json_lines(text, keep_escapes=True)
    return "".join(f"{name and f'{name}:'}{value}{comma}" for _, name, value, comma in lines)


def headers_text(headers: Headers) -> str | None:
    """A line for each header; None if a name cannot be written so."""
    text = "\n".join(_header_line(name, value) for name, value in headers)
    try:
        is_exact = as_text(text.encode(), TEXT) is not None and parse_headers(text) == tuple(headers)
    except UsageError, UnicodeError:
        return None
    return text if is_exact else None


def _header_line(name: str, value: bytes | None) -> str:
    if value is None:
        return name
    return f"{name}={value.decode()}" if form_of(value, one_line=True) == TEXT else f"{name}{_HEX_SUFFIX}={value.hex()}"


def parse_headers(text: str) -> Headers:
    """Raises UsageError."""
    return tuple(_header(line) for line in text.split("\n") if line.strip())


def _header(line: str) -> tuple[str, bytes | None]:
    label, equals, value = line.partition("=")
    name = label.removesuffix(_HEX_SUFFIX) if equals else label
    if not name:
        raise UsageError("a record header has no name", f"write {HEADER_FORMS}")
    return name, as_bytes(value, NULL if not equals else TEXT if name == label else HEX, f"header {name}")
