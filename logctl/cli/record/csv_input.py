"""Input of `record produce --csv`: the records of one file, as its rows come."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from logctl.admin.records.csv_loading import CsvOptions, Table, reader_of
from logctl.admin.records.text import Parsed
from logctl.cli.record import input as intake
from logctl.cli.shell import output
from logctl.common.files.csv_rows import SEPARATOR_NAMES, Row, RowReader


class CsvFile:
    """Reads one file, and says how the file is read. `name`: the file in messages."""

    def __init__(self, name: str, options: CsvOptions) -> None:
        self._name, self._options = name, options
        self._rows = RowReader(self._warn, intake.LINE_LIMIT_BYTES)
        self._table: Table | None = None
        self._has_records = False

    @property
    def line_count(self) -> int:
        return self._rows.line_count

    def _warn(self, sentence: str) -> None:
        output.warn(f"{self._name}: {sentence}")

    def records(self, piece: bytes) -> Iterator[tuple[Parsed, int]]:
        """Yield the records that end in a piece, with their lines; an empty piece ends the file. Raises UsageError."""
        yield from self._parsed(self._rows.feed(piece, is_last=not piece))
        if not piece and not self._has_records:
            self._warn("there are no rows below a header row; the first row must name the columns")

    def _parsed(self, rows: Iterable[Row]) -> Iterator[tuple[Parsed, int]]:
        for row in rows:
            if self._table is None:
                self._table = reader_of(row, self._options, self._warn)
                sign = self._rows.separator
                layout = f"separated by {SEPARATOR_NAMES.get(sign, repr(sign))}" if sign else "with one column"
                output.note(f"{self._name} is read as CSV {layout}: {self._table.description}")
            elif (parsed := self._table.parse(row)) is not None:
                self._has_records = True
                yield parsed, row.line
