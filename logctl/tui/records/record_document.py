"""A whole record as lines that can be wrapped, folded and searched. Nothing here draws.

A `RecordDocument` and its `Rows` take seconds for several MiB, and are made in worker threads. Folding and searching
are quick enough for the thread of the screen.
"""

from __future__ import annotations

import re
from array import array
from bisect import bisect_right
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from itertools import accumulate, islice
from typing import Final, NamedTuple

from rich.cells import chop_cells

from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import UNKNOWN, iso_time, size_text
from logctl.admin.records.browse import Record
from logctl.admin.records.decoding import AUTO, DecodedPayload, PayloadDecoder
from logctl.admin.records.json_layout import CLOSING, OPENING, is_json, json_lines, paths_of
from logctl.admin.records.number_headers import readable_headers
from logctl.tui.records.json_colours import line_spans
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Span

_JSON_BYTES_MAX: Final = 8 << 20
_JSON_LINES_MAX: Final = 1_100_000
MATCHES_MAX: Final = 10_000
_LABEL_CELLS: Final = 8
_TAB: Final = 4
_CHECKED_EVERY_LINES: Final = 10_000

Roles = tuple[tuple[int, str], ...]
"""The parts of a line: the column at which each ends, and its role."""


def _roles(spans: Sequence[Span]) -> Roles:
    return tuple(zip(accumulate(len(text) for text, _ in spans), (role for _, role in spans), strict=True))


class RecordDocument:
    """`texts`, `depths` and `roles` have an entry for each line. `closing`: the last line of each JSON container, by
    its first line. `value`: for the clipboard. `check` is called now and then while JSON is added, and may raise."""

    def __init__(self, check: Callable[[], None] = lambda: None) -> None:
        self.texts: list[str] = []
        self.depths = array("i")
        self.roles: list[Roles] = []
        self.closing: dict[int, int] = {}
        self.value = ""
        self.json_starts: dict[int, str] = {}
        """The first line of each JSON document, and 'key' or 'value'."""
        self._check = check
        self._joined = ""
        self._starts = array("q")

    def add(self, *spans: Span, depth: int = 0) -> None:
        """The texts must be free of control characters."""
        self.texts.append("".join(text for text, _ in spans))
        self.depths.append(depth)
        self.roles.append(_roles(spans))

    def add_text(self, text: str, depth: int = 0) -> None:
        for line in text.split("\n"):
            self.add((neutral(line.removesuffix("\r").expandtabs(_TAB)), ""), depth=depth)

    def add_json(self, text: str) -> None:
        """Lines of the same shape share their roles, which saves most of the time and memory."""
        opened: list[int] = []
        shapes: dict[tuple[int, int, str, str], Roles] = {}
        for number, line in enumerate(json_lines(text), len(self.texts)):
            depth, name, value, comma = line
            if value in OPENING:
                opened.append(number)
            elif value in CLOSING and opened:
                self.closing[opened.pop()] = number
            shape = len(name), len(value), value[0], comma
            if shape not in shapes:
                shapes[shape] = _roles(line_spans(line))
            self.texts.append(f"{name}: {value}{comma}" if name else value + comma)
            self.depths.append(depth)
            self.roles.append(shapes[shape])
            if not number % _CHECKED_EVERY_LINES:
                self._check()

    def finished(self) -> RecordDocument:
        """Prepare the search."""
        self._joined = "\n".join(self.texts)
        self._starts = array("q", accumulate((len(text) + 1 for text in self.texts), initial=0))
        return self

    def matches(self, pattern: re.Pattern[str]) -> list[tuple[int, int]]:
        """Line and column of the first matches."""
        positions = [found.start() for found in islice(pattern.finditer(self._joined), MATCHES_MAX)]
        lines = [bisect_right(self._starts, position) - 1 for position in positions]
        return [(line, position - self._starts[line]) for line, position in zip(lines, positions, strict=True)]

    def field_at(self, line: int) -> tuple[str, str] | None:
        """Return the name and the JSON text of the scalar in a line, as a search writes them; None for other lines."""
        first = next((first for first in self.json_starts if first < line < self.closing.get(first, 0)), None)
        if first is None:
            return None
        [(path, last)] = deque(paths_of(list(json_lines("\n".join(self.texts[first : line + 1])))), maxlen=1)
        if last.value.startswith(OPENING) or self.texts[line].startswith(CLOSING):
            return None
        return f"key:{path}" if self.json_starts[first] == "key" else path, last.value

    def containers_of(self, line: int) -> Iterator[int]:
        """The first lines of the containers that hold the line or begin with it, the innermost first."""
        return (first for first, last in self.closing.items() if first <= line <= last)

    def spans(self, line: int, start: int, end: int) -> list[Span]:
        """A part of a line."""
        spans = []
        for role_end, role in self.roles[line]:
            if start < min(role_end, end):
                spans.append((self.texts[line][start : min(role_end, end)], role))
                start = min(role_end, end)
        return spans


def record_document(
    record: Record, decoder: PayloadDecoder, forms: Mapping[str, str], check: Callable[[], None]
) -> RecordDocument:
    """`forms`: of "key" and "value"."""
    document, record = RecordDocument(check), decoder.described(record)
    document.add(_label("time"), (iso_time(record.timestamp) if record.timestamp >= 0 else UNKNOWN, ""))
    _add_payload(document, "key", record.key, decoder, forms["key"])
    for name, data in readable_headers(record.headers):
        first, *rest = ("null" if data is None else decoder.decode(data).text).split("\n")
        document.add(_label("header"), (neutral(f"{name} = {first}"), ""))
        if rest:
            document.add_text("\n".join(rest), _LABEL_CELLS // 2)
    document.value = _add_payload(document, "value", record.value, decoder, forms["value"])
    return document.finished()


def message_document(text: str) -> RecordDocument:
    document = RecordDocument()
    document.add_text(text)
    return document.finished()


def _label(text: str) -> Span:
    return text.ljust(_LABEL_CELLS), MUTED


def _add_payload(document: RecordDocument, part: str, data: bytes | None, decoder: PayloadDecoder, form: str) -> str:
    """Returns the text of the key or value."""
    if data is None:
        document.add(_label(part), ("null (a tombstone)" if part == "value" else "null", MUTED))
        return ""
    found = _as_json(data, decoder, form) or decoder.decode(data, form)
    about = neutral(f"{size_text(len(data))}, {found.form}{'; ' + found.reason if found.reason else ''}")
    if part == "key" and found.form == "text" and "\n" not in found.text:
        document.add(_label(part), (neutral(found.text), ""), (f"  {about}", MUTED))
        return found.text
    document.add(_label(part), (about, MUTED))
    if found.form in ("json", "schema") and is_json(found.text):
        document.json_starts[len(document.texts)] = part
        document.add_json(found.text)
    else:
        document.add_text(found.text)
    return found.text


def _as_json(data: bytes, decoder: PayloadDecoder, form: str) -> DecodedPayload | None:
    """JSON as it was written, also beyond the decoder's limits of size and depth."""
    if form not in (AUTO, "json") or len(data) > _JSON_BYTES_MAX or decoder.has_schema(data):
        return None
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return None
    fits = sum(map(text.count, ",[]{}")) <= _JSON_LINES_MAX
    return DecodedPayload("json", text) if fits and is_json(text) else None


class Rows(NamedTuple):
    """The lines of a document wrapped to a width. `lines`, `starts`: by row, its line and its first column there.
    `firsts`: by line, its first row, and the number of rows at the end."""

    document: RecordDocument
    width: int
    lines: array[int]
    starts: array[int]
    firsts: array[int]

    def indent(self, line: int) -> int:
        return _indent(self.document.depths[line], self.width)

    def end(self, row: int) -> int:
        """The column behind the row's last character."""
        line = self.lines[row]
        return self.starts[row + 1] if row + 1 < self.firsts[line + 1] else len(self.document.texts[line])

    def row_at(self, line: int, column: int) -> int:
        return bisect_right(self.starts, column, self.firsts[line], self.firsts[line + 1]) - 1

    def unfolded(self, folded: Set[int]) -> list[int]:
        """The rows that are left when these containers show only their first line."""
        rows: list[int] = []
        line = 0
        for first in sorted(folded):
            if first >= line:
                rows += range(self.firsts[line], self.firsts[first + 1])
                line = self.document.closing[first] + 1
        rows += range(self.firsts[line], self.firsts[-1])
        return rows


def _indent(depth: int, width: int) -> int:
    return min(2 * depth, width // 2)


def wrapped_rows(document: RecordDocument, width: int) -> Rows:
    lines, starts, firsts = array("i"), array("i"), array("i")
    for line, text in enumerate(document.texts):
        firsts.append(len(lines))
        fits = len(text) <= width // 4 or (len(text) <= width // 2 and text.isascii())
        for start in (0,) if fits else _row_starts(text, max(2, width - _indent(document.depths[line], width))):
            lines.append(line)
            starts.append(start)
    firsts.append(len(lines))
    return Rows(document, width, lines, starts, firsts)


def _row_starts(text: str, cells: int) -> Iterator[int] | range:
    if text.isascii() or len(text) <= cells // 2:
        return range(0, max(1, len(text)), cells)
    return accumulate(map(len, chop_cells(text, cells)[:-1]), initial=0)
