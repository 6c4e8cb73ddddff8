"""Input of `record produce --csv`: the records of one file, as its rows come."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from functools import cache

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.records.loading.csv_header import Sheet, open_sheet
from logctl.admin.records.loading.csv_loading import CsvOptions, Table, reader_of
from logctl.admin.records.loading.csv_numbers import Numbers
from logctl.admin.records.text import Parsed
from logctl.common.files.csv_rows import SEPARATOR_NAMES, line_groups


class CsvFile:
    """Reads one file, perhaps several times, and says once how the file is read. `name`: the file in messages. An empty
    piece ends the file. The methods raise UsageError."""

    def __init__(self, name: str, options: CsvOptions, front_end: FrontEnd) -> None:
        self._name, self._options = name, options
        self._numbers = Numbers(options.decimal)
        self._warn = cache(lambda sentence: front_end.warn(f"{name}: {sentence}"))
        self._note = cache(front_end.note)
        self.may_have_open_numbers = bool(options.json_columns) and not options.decimal

    def settle_numbers(self, pieces: Iterable[bytes]) -> None:
        """Read a regular file until a number shows the decimal separator."""
        if opened := self._open(pieces, is_pipe=False):
            sheet, table = opened
            table.settle_numbers(sheet.rows)
        self.may_have_open_numbers = False

    def records(self, pieces: Iterable[bytes], *, is_pipe: bool) -> Iterator[tuple[Parsed, int]]:
        """Yield the records with their lines."""
        has_records = False
        if opened := self._open(pieces, is_pipe):
            sheet, table = opened
            table.settle_numbers(sheet.sample)
            self._note(self._description(sheet, table))
            for row in sheet.rows:
                if (parsed := table.parse(row)) is not None:
                    has_records = True
                    yield parsed, row.line
        if not has_records:
            self._warn("there are no rows below a header row; if the table has no header row, give --column-names")

    def _open(self, pieces: Iterable[bytes], is_pipe: bool) -> tuple[Sheet, Table] | None:
        options = self._options
        columns = [*options.json_columns, *filter(None, [options.key_column])]
        sheet = open_sheet(line_groups(pieces), options.header, columns, is_pipe)
        return sheet and (sheet, reader_of(sheet.header, options, self._numbers, self._warn))

    def _description(self, sheet: Sheet, table: Table) -> str:
        sign, line = sheet.separator, sheet.header.line
        is_wide = len(sheet.header.cells) > 1
        layout = f"separated by {SEPARATOR_NAMES.get(sign, repr(sign))}" if is_wide else "with one column"
        if line > 1:
            layout += f", with the header row in line {line}"
        sentence = f"{self._name} is read as CSV {layout}: {table.description}"
        if sheet.is_presumed:
            return f"{sentence}; if line {line} is data instead of the header row, give --column-names"
        return sentence
