"""Reads the rows of a CSV file in UTF-8 that comes in pieces. Line breaks within quoted cells stay as they are."""

from __future__ import annotations

import csv
import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.lines import ENCODING_HINT
from logctl.common.files.sizes import LINE_MAX_BYTES
from logctl.common.files.text import CODE_PAGE

SEPARATOR_NAMES: Final = {"\t": "tabs", ";": "semicolons", ",": "commas", "|": "vertical bars"}
"""Among equally frequent signs the first is the separator, because names of columns often contain commas."""
NO_SEPARATOR: Final = "\0"
"""The separator of a table with one column."""
_QUOTED_CELL: Final = re.compile(rb'(?<![^,;\t| \r\n])"(?:[^"]++|"")*+"?')
_WORKBOOKS: Final = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_QUOTING: Final = 'a quoted cell ends with a quotation mark, and a quotation mark within the cell is doubled: ""'
_BLANK: Final = " \t\x1a"
"""With the mark that ends files of DOS."""


class Row(NamedTuple):
    """The cells of a row, and the line in which the row begins."""

    line: int
    cells: list[str]


class Dialect(NamedTuple):
    """`skips_blanks`: blanks after the separator are part of no cell."""

    separator: str = ","
    skips_blanks: bool = False


def line_groups(pieces: Iterable[bytes]) -> Iterator[list[bytes]]:
    """Yield the lines that end in each piece, with their ends. An empty piece ends the input. Raises UsageError."""
    pending, count = bytearray(), 0
    for piece in pieces:
        pending += piece
        if not count and pending.startswith(_WORKBOOKS):
            raise UsageError("line 1: this is a workbook or an archive, and no text", "save the sheet as 'CSV UTF-8'")
        if not piece or b"\n" in piece or b"\r" in piece:
            lines = bytes(pending).splitlines(keepends=True)
            pending = bytearray(lines.pop() if piece and not piece.endswith(b"\n") else b"")  # a CR waits for its LF
            count += len(lines)
            yield lines
        if len(pending) > LINE_MAX_BYTES:
            raise _too_long(count + 1)


def unquoted_rows(lines: Sequence[bytes]) -> list[bytes]:
    """Return the rows of these lines that are not blank, with an x in place of each quoted cell."""
    rows = _QUOTED_CELL.sub(b"x", b"".join(lines)).splitlines(keepends=True)
    return [row for row in rows if row.strip()]


def dialect_of(lines: Sequence[bytes], width: int = 0) -> Dialect:
    """Return the dialect of the first row. The separator is the sign that gives `width` cells, or else the most
    frequent sign outside of quotes."""
    row = next(iter(unquoted_rows(lines)), b"").decode(errors="replace")
    fitting = (sign for sign in (NO_SEPARATOR, *SEPARATOR_NAMES) if row.count(sign) + 1 == width)
    sign = next(fitting, None) or max(SEPARATOR_NAMES, key=row.count)
    return Dialect(sign, row.count(sign) == row.count(f"{sign} ")) if sign in row else Dialect(NO_SEPARATOR)


def rows_of(lines: Iterable[bytes], dialect: Dialect, first_line: int = 1) -> Iterator[Row]:
    """Yield the rows that are not empty. Raises UsageError with the line."""
    row_line, row_bytes = first_line, 0

    def texts() -> Iterator[str]:
        nonlocal row_bytes
        for number, line in enumerate(lines, first_line):
            if (row_bytes := row_bytes + len(line)) > LINE_MAX_BYTES:
                raise _too_long(row_line)
            try:
                text = line.decode()
            except UnicodeDecodeError:
                raise UsageError(f"line {number}: {CODE_PAGE}", ENCODING_HINT) from None
            yield text

    reader = csv.reader(texts(), delimiter=dialect.separator, skipinitialspace=dialect.skips_blanks, strict=True)
    usual_limit = csv.field_size_limit(LINE_MAX_BYTES)
    try:
        for cells in reader:
            if "".join(cells).strip(_BLANK):
                yield Row(row_line, cells)
            row_line, row_bytes = first_line + reader.line_num, 0
    except csv.Error:
        raise UsageError(
            f"line {row_line}: a quoted cell is not closed, or text follows its closing quotation mark", _QUOTING
        ) from None
    finally:
        csv.field_size_limit(usual_limit)


def _too_long(line: int) -> UsageError:
    return UsageError(f"line {line}: the row is longer than {LINE_MAX_BYTES >> 20} MiB", _QUOTING)
