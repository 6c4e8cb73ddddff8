"""Rows of a CSV file that comes in pieces, as spreadsheets save it.

The module `csv` pulls its lines and cannot pause within a row, so a silent pipe would hold back the rows before it.
Line breaks within quoted cells stay as they are.
"""

from __future__ import annotations

import codecs
import re
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.text import encoding_of

SEPARATOR_NAMES: Final = {"\t": "tabs", ";": "semicolons", ",": "commas", "|": "vertical bars"}
"""Among equally frequent signs the first is the separator, because names of columns often contain commas."""
_DECLARATION: Final = re.compile(r'"?sep=(.)"?[,;\t]*', re.IGNORECASE)
_QUOTED_TEXT: Final = re.compile(r'[^"]*(?:""[^"]*)*')
_BLANKS: Final = re.compile(" *")
_NOT_WESTERN: Final = re.compile(rb"[\x80-\xff]{4}|[\x81\x8d\x8f\x90\x9d]")
"""Whole words outside of ASCII, and the bytes that Windows-1252 lacks."""
_WINDOWS: Final = "Windows-1252"
_SAVE_AS_UTF8: Final = "save the file as 'CSV UTF-8', or convert it with: iconv -f ENCODING -t UTF-8 FILE"
_QUOTING: Final = 'a quoted cell ends with a quotation mark, and a quotation mark within the cell is doubled: ""'


class Row(NamedTuple):
    """The cells of a row, and the line in which the row begins."""

    line: int
    cells: list[str]


class RowReader:
    """Cuts one file into rows, and leaves out the empty rows. `separator` is empty until a line contains one. Text
    without a byte order mark is UTF-8, or Windows-1252 with a warning. All methods raise UsageError with the line."""

    def __init__(self, warn: Callable[[str], None], row_max_bytes: int) -> None:
        self.separator = ""
        self._warn, self._row_max_bytes = warn, row_max_bytes
        self._pending = bytearray()
        self._is_begun = self._has_rows = self._skips_blanks = False
        self._decoder: codecs.IncrementalDecoder | None = None
        self._encoding = ""
        self.line_count = self._row_line = self._row_bytes = 0
        self._cells: list[str] = []
        self._quoted: list[str] | None = None
        """The parts of a quoted cell that has not ended."""

    def feed(self, piece: bytes, *, is_last: bool = False) -> Iterator[Row]:
        """Yield the rows that end in this piece."""
        for data in self._lines(piece, is_last):
            self.line_count += 1
            if self._quoted is None:
                self._row_line, self._row_bytes = self.line_count, 0
            self._row_bytes += len(data)
            self._check_size(self._row_bytes, self._row_line)
            cells = self._split(self._text(data))
            if cells is not None and "".join(cells).strip(" \t\x1a"):
                self._has_rows = True
                yield Row(self._row_line, cells)
        self._check_size(len(self._pending), self.line_count + 1)
        if is_last and self._quoted is not None:
            raise UsageError(f"line {self._row_line}: the input ends within a quoted cell", _QUOTING)

    def _check_size(self, size_bytes: int, line: int) -> None:
        if size_bytes > self._row_max_bytes:
            raise UsageError(f"line {line}: the row is longer than {self._row_max_bytes >> 20} MiB", _QUOTING)

    def _lines(self, piece: bytes, is_last: bool) -> list[bytes]:
        """Return the whole lines with their ends. A last CR waits for its LF."""
        if not self._is_begun:
            self._pending += piece
            if len(self._pending) < len(codecs.BOM_UTF32) and not is_last:
                return []
            piece, self._pending = self._begin(bytes(self._pending)), bytearray()
        if self._decoder is not None:
            try:
                piece = self._decoder.decode(piece, is_last).encode()
            except UnicodeError:
                raise UsageError(
                    f"line {self.line_count + 1} or a later line is not valid UTF-16", _SAVE_AS_UTF8
                ) from None
        self._pending += piece
        if not (is_last or b"\n" in piece or b"\r" in piece):
            return []
        lines = bytes(self._pending).splitlines(keepends=True)
        self._pending = bytearray(b"" if is_last or lines[-1].endswith(b"\n") else lines.pop())
        return lines

    def _begin(self, piece: bytes) -> bytes:
        """Choose the encoding by the first bytes, and return them without the byte order mark."""
        if piece.startswith((b"PK\x03\x04", b"\xd0\xcf\x11\xe0")):
            raise UsageError("line 1: this is a workbook or an archive, and no text", "save the sheet as 'CSV UTF-8'")
        mark, encoding = encoding_of(piece)
        if encoding != "utf-8":
            self._decoder = codecs.getincrementaldecoder(encoding)()
        self._is_begun, self._encoding = True, "UTF-8" if mark or self._decoder else ""
        return piece[len(mark) :]

    def _text(self, data: bytes) -> str:
        """Decode a line. The first line that is not ASCII sets the encoding of the file."""
        if data.isascii():
            return data.decode()
        try:
            text, encoding = data.decode(), "UTF-8"
        except UnicodeDecodeError:
            if self._encoding == "UTF-8" or _NOT_WESTERN.search(data):
                raise UsageError(f"line {self.line_count} is not UTF-8 text", _SAVE_AS_UTF8) from None
            text, encoding = data.decode("cp1252"), _WINDOWS
        if not self._encoding and encoding == _WINDOWS:
            word = next(word for word in re.split(r'[ \t\r\n,;|"]', text) if not word.isascii())
            self._warn(
                f"line {self.line_count} is not UTF-8, so the file is read as {_WINDOWS}; if {word[:40]!r} is wrong, "
                f"{_SAVE_AS_UTF8}"
            )
        elif self._encoding not in ("", encoding):
            raise UsageError(f"line {self.line_count} is UTF-8 text, but earlier lines are not", _SAVE_AS_UTF8)
        self._encoding = encoding
        return text

    def _split(self, line: str) -> list[str] | None:
        """Return the cells of the row that ends with this line, if a row does."""
        body = line.rstrip("\r\n")
        if not self._has_rows and self._quoted is None and (declared := _DECLARATION.fullmatch(body)):
            self.separator = declared[1]
            return None
        if not self.separator and body.strip():
            self._find_separator(body if self._quoted is None else f'"{body}')
        separator = self.separator or ","
        if self._quoted is None and '"' not in body and not self._skips_blanks:
            return body.split(separator)
        at = 0
        while at <= len(body):
            if self._quoted is None:
                at = _end_of(_BLANKS, body, at) if self._skips_blanks else at
                if not body.startswith('"', at):
                    end = found if (found := body.find(separator, at)) >= 0 else len(body)
                    self._cells.append(body[at:end])
                    at = end + 1
                    continue
                self._quoted, at = [], at + 1
            end = _end_of(_QUOTED_TEXT, line, at)
            self._quoted.append(line[at:end])
            if end == len(line):
                return None
            self._cells.append("".join(self._quoted).replace('""', '"'))
            self._quoted, at = None, _end_of(_BLANKS, body, end + 1) + 1
            if body[at - 1 : at] not in ("", separator):
                raise UsageError(f"line {self._row_line}: text follows the end of a quoted cell", _QUOTING)
        cells, self._cells = self._cells, []
        return cells

    def _find_separator(self, line: str) -> None:
        """Take the most frequent sign outside of quotes. If a blank always follows, the blank is part of no cell."""
        unquoted = "x".join(line.split('"')[::2])
        sign = max(SEPARATOR_NAMES, key=unquoted.count)
        if sign in unquoted:
            self.separator, self._skips_blanks = sign, unquoted.count(sign) == unquoted.count(f"{sign} ")


def _end_of(pattern: re.Pattern[str], text: str, at: int) -> int:
    return found.end() if (found := pattern.match(text, at)) else at
