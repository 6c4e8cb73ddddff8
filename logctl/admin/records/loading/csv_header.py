"""Finds the header row and the separator of a table, from its first lines.

The header row is the first row, apart from Excel's `sep=` and PowerShell's `#TYPE`. Rows with only a first cell above a
wider table are titles if something shows it: an option names a column of the wider row, an empty row stands above that
row, the titles are padded with separators, or that row has a name above a column of numbers or dates.

A header row is refused if it may be data: one of its cells is a value, or resembles the cells below it.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from itertools import chain, islice
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.csv_rows import NO_SEPARATOR, Dialect, Row, dialect_of, rows_of, unquoted_rows

_PREAMBLE: Final = re.compile(rb'"?(?:(?i:sep)=([!#-~\t ])|#TYPE [\w.+`]+[^\r\n]*?)"?[,;\t]*[\r\n]*')
_TITLE_LINES_MAX: Final = 20
_SAMPLED_LINES: Final = 1000
_SAMPLED_BYTES: Final = 1 << 20
_COMPARED_ROWS: Final = 100
_VALUE: Final = re.compile(
    r"[-+$€£]? ?\d[\d .,:/'’+\-TZE\xa0\u202f]*[%€]?"  # a number, a date or a time
    r'|true|false|[^@\s]+@[^@\s.]+\.\S+|\w+://\S+|[\[{]".*|[0-9a-f]{8}-[0-9a-f-]{27}',
    re.IGNORECASE | re.DOTALL,
)
_VALUE_LENGTH_MAX: Final = 200
_DIGITS: Final = re.compile(r"\d+")


class HeaderOptions(NamedTuple):
    """`line`: the line of the header row. `names`: the columns of a table that has no header row."""

    line: int | None = None
    names: tuple[str, ...] = ()


class Sheet(NamedTuple):
    """A table that is being read. `header` has the line 0 if its names were given. `sample`: the first of `rows`.
    `is_presumed`: nothing shows whether the header row is one."""

    header: Row
    separator: str
    sample: list[Row]
    rows: Iterator[Row]
    is_presumed: bool


def open_sheet(
    groups: Iterator[list[bytes]], options: HeaderOptions, columns: Collection[str], is_pipe: bool
) -> Sheet | None:
    """Return the table in these groups of lines, or None if they have no row. `columns`: the names that other options
    give. Of a pipe, only the groups up to the row below the header are awaited. Raises UsageError."""
    lines = _first_lines(groups, options.line or 1, is_pipe)
    start, declared = _preamble(lines)
    sampled = lines[: (options.line or 0) + _SAMPLED_LINES]
    wanted = {name.strip().casefold() for name in columns}
    if options.line is not None:
        start = options.line - 1
    elif not options.names:
        start = _below_titles(sampled, start, declared, wanted)
    dialect = declared or dialect_of(sampled[start:], len(options.names))
    sample = _sample(sampled, start, dialect)
    is_stated = options != HeaderOptions() or (bool(sample) and _has_column(sample[0], wanted))
    if dialect.separator == NO_SEPARATOR and not is_stated:
        dialect = _first_separator(sampled[start:])  # a wider row below is then refused
    rows = rows_of(chain(lines[start:], chain.from_iterable(groups)), dialect, start + 1)
    if options.names:
        return Sheet(Row(0, list(options.names)), dialect.separator, sample, rows, False)
    header = next(rows, None)
    if options.line is not None and (header is None or header.line != options.line):
        raise UsageError(f"line {options.line}, which --header-row names, is empty or missing", "count lines from 1")
    if header is None:
        return None
    is_presumed = not is_stated and not _is_evident(header, sample[1:])
    return Sheet(header, dialect.separator, sample[1:], rows, is_presumed)


def _first_lines(groups: Iterator[list[bytes]], first_line: int, is_pipe: bool) -> list[bytes]:
    """Take whole groups until the sample from `first_line` on is full, or a pipe has given two rows."""
    lines: list[bytes] = []
    for group in groups:
        lines += group
        table = lines[max(first_line - 1, _preamble(lines)[0]) :][:_SAMPLED_LINES]
        if len(table) == _SAMPLED_LINES or sum(map(len, table)) > _SAMPLED_BYTES:
            break
        if is_pipe and sum(row.endswith((b"\n", b"\r")) for row in unquoted_rows(table)) > 1:
            break
    return lines


def _preamble(lines: Sequence[bytes]) -> tuple[int, Dialect | None]:
    """Return the number of lines with `sep=` and `#TYPE`, and the dialect that they declare."""
    count, declared = 0, None
    while count < min(2, len(lines)) and (found := _PREAMBLE.fullmatch(lines[count][:_VALUE_LENGTH_MAX])):
        count, declared = count + 1, Dialect(found[1].decode()) if found[1] else declared
    return count, declared


def _sample(lines: Sequence[bytes], start: int, dialect: Dialect) -> list[Row]:
    """Return the rows from the index `start` up to the first that is invalid or cut off."""
    rows: list[Row] = []
    with suppress(UsageError):
        for row in rows_of(lines[start:], dialect, start + 1):
            rows.append(row)  # noqa: PERF402 - the rows before an error are kept
    return rows


def _first_separator(lines: Sequence[bytes]) -> Dialect:
    dialects = (dialect_of([row]) for row in unquoted_rows(lines))
    return next((dialect for dialect in dialects if dialect.separator != NO_SEPARATOR), Dialect())


def _below_titles(lines: Sequence[bytes], start: int, declared: Dialect | None, wanted: Collection[str]) -> int:
    """Return the index of the header row's line: `start`, unless there are titles."""
    lines = lines[: _TITLE_LINES_MAX + _COMPARED_ROWS]
    for at in range(start, min(len(lines), _TITLE_LINES_MAX)):
        dialect = declared or dialect_of(lines[at:])
        try:
            titles = list(rows_of(lines[start:at], dialect))
        except UsageError:  # an unreadable row may be the header row
            continue
        rows = _sample(lines, at, dialect)
        if not rows or rows[0].line != at + 1 or any("".join(title.cells[1:]).strip() for title in titles):
            continue
        header, *below = rows
        if _has_column(header, wanted) and (not titles or _filled(header) > 1):
            return at
        if _filled(header) < 2 or (below and len(below[0].cells) < _filled(header)):
            continue
        is_apart = not titles or not _sample([lines[at - 1]], 0, dialect) or len(titles[-1].cells) > 1
        return at if is_apart or _has_name_above_values(header, below) else start
    return start


def _filled(row: Row) -> int:
    return sum(1 for cell in row.cells if cell.strip())


def _has_column(row: Row, wanted: Collection[str]) -> bool:
    return any(cell.strip().casefold() in wanted for cell in row.cells)


def _is_evident(header: Row, below: Sequence[Row]) -> bool:
    """Return whether the rows below show that this is a header. Raises UsageError if it may be data or a title."""
    lines = [row.line for row in below[:2]]
    if len(header.cells) == 1 and len(lines) == 2 and header.line + 1 < lines[0] == lines[1] - 1:
        raise UsageError(
            f"line {header.line} may be a title instead of the header row, because an empty row follows it",
            f"give --header-row {header.line} or --header-row {lines[0]}, for the line that names the column",
        )
    columns = list(_columns(header, below))
    doubtful = next((name for name, _ in columns if _is_value(name)), None)
    if doubtful is None:
        if _has_name_above_values(header, below):
            return True
        doubtful = next((name for name, cells in columns if _shape(name) in map(_shape, cells)), None)
    if doubtful is not None:
        raise UsageError(
            f"line {header.line} may be data instead of the header row, because it has the cell {doubtful[:40]!r}",
            f"if it names the columns, give --header-row {header.line}; if the table has no header row, name the "
            "columns with --column-names NAME,NAME",
        )
    return False


def _has_name_above_values(header: Row, below: Sequence[Row]) -> bool:
    return any(cells and all(map(_is_value, cells)) and not _is_value(name) for name, cells in _columns(header, below))


def _columns(header: Row, below: Sequence[Row]) -> Iterator[tuple[str, list[str]]]:
    """Yield each name with the cells below it that are not empty. A repeated header row is left out."""
    rows = [row.cells for row in islice(below, _COMPARED_ROWS) if not repeats_header(row, header)]
    for index, name in enumerate(header.cells):
        if name.strip():
            yield name.strip(), [cell for row in rows if index < len(row) and (cell := row[index].strip())]


def repeats_header(row: Row, header: Row) -> bool:
    """Return whether the row is the header row of a further file that was appended."""
    return row.cells[0].removeprefix("\ufeff") == header.cells[0] and row.cells[1:] == header.cells[1:]


def _is_value(cell: str) -> bool:
    return _VALUE.fullmatch(cell[:_VALUE_LENGTH_MAX]) is not None


def _shape(cell: str) -> str:
    """Return the cell with 0 for each number, so that A1 and A27 are alike."""
    return _DIGITS.sub("0", cell)
