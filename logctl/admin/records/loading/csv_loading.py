"""Rows of CSV as records: logctl's own export (see `csv_export`), or any table with a header row as JSON values."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from json.encoder import encode_basestring
from typing import Any, Final, NamedTuple

from logctl.admin.listings.wording import counted
from logctl.admin.records import text
from logctl.admin.records.csv_export import COUNT_TITLE, EXACT_TITLE, TITLES, headers_cell, split_headers
from logctl.admin.records.loading import json_lines
from logctl.admin.records.loading.csv_header import HeaderOptions, repeats_header
from logctl.admin.records.loading.csv_numbers import Numbers
from logctl.common.errors import UsageError
from logctl.common.files import exact_json
from logctl.common.files.csv_rows import Row
from logctl.common.files.lines import ENCODING_HINT
from logctl.common.files.spreadsheets import unmarked
from logctl.common.files.text import ZERO_BYTE
from logctl.wire.records import NewRecord

_EPOCH: Final = datetime(1970, 1, 1, tzinfo=UTC)
_ROUNDED: Final = re.compile(r"[0-9](?:[.,][0-9]+)?E\+[0-9]{2}")
_TOTALS: Final = frozenset(("total", "totals", "grand total", "subtotal", "sum"))
_HEADER_HINT: Final = "if another line names the columns, give --header-row LINE; if none does, give --column-names"


class CsvOptions(NamedTuple):
    """`json_columns`: the columns whose cells are JSON. `null`: the text of a cell that stands for null. `encoded`: the
    parts that a schema will encode. `as_new`: an export's invalid partitions and timestamps are left out.
    `decimal`: the decimal separator, or '' if the numbers are to show it."""

    key_column: str | None = None
    json_columns: tuple[str, ...] = ()
    null: str | None = None
    encoded: Collection[str] = ()
    as_new: bool = False
    header: HeaderOptions = HeaderOptions()
    decimal: str = ""


class Table:
    """Reads each row as a JSON object of its cells. Raises UsageError that names the line."""

    def __init__(self, header: Row, options: CsvOptions, numbers: Numbers, warn: Callable[[str], None]) -> None:
        self._header, self._options, self._numbers, self._warn = header, options, numbers, warn
        self._origin = f"the header row in line {header.line}" if header.line else "--column-names"
        self._json: list[str] = []
        self._names = [cell.strip() for cell in header.cells]
        while self._names and not self._names[-1]:
            self._names.pop()
        self._columns = {name: index for index, name in enumerate(self._names) if name}
        self._unnamed = [index for index, name in enumerate(self._names) if not name]
        self._warned: set[str] = set()
        if any("\0" in name for name in self._names):
            raise UsageError(f"line {header.line}: {ZERO_BYTE}", ENCODING_HINT)
        if twice := [name for name, count in Counter(self._names).items() if name and count > 1]:
            raise UsageError(f"line {header.line}: two columns have the name {twice[0]!r}", _HEADER_HINT)
        self._prepare()

    def _prepare(self) -> None:
        options = self._options
        self._key = None if options.key_column is None else self._column(options.key_column, "--key-column")
        self._json = [self._column(name, "--json-column") for name in options.json_columns]
        self._template = (
            "{" + ",".join(f"{encode_basestring(name).replace('%', '%%')}:%s" for name in self._columns) + "}"
        )
        if self._key is None and "key" in options.encoded:
            raise UsageError("a schema for keys was requested, but the rows have no keys", "give --key-column")

    def _column(self, name: str, option: str) -> str:
        alike = [column for column in self._columns if column.casefold() == name.strip().casefold()]
        if name not in self._columns and len(alike) != 1:
            raise UsageError(
                f"{self._origin} has no column {name!r} for {option}",
                f"the columns are {self._listed()}; {_HEADER_HINT}",
            )
        return name if name in self._columns else alike[0]

    def _listed(self) -> str:
        names = [repr(name[:40]) for name in self._columns]
        return ", ".join(names[:12]) + (f" and {len(names) - 12:,} more" if len(names) > 12 else "")

    @property
    def description(self) -> str:
        """How the rows are read."""
        key = "the records have no key (see --key-column)" if self._key is None else f"the key is {self._key!r}"
        others = f", except in {', '.join(map(repr, self._json))}" if self._json else " (see --json-column)"
        return f"each value is a JSON object of {self._listed()}; {key}; cells are strings{others}"

    def settle_numbers(self, rows: Iterable[Row]) -> None:
        """Read the rows until a number in a JSON column shows the decimal separator."""
        indexes = [self._columns[name] for name in self._json]
        for line, cells in rows if indexes else ():
            for index in indexes if len(cells) >= len(self._names) else ():
                self._numbers.learn(cells[index].strip(), line)
            if self._numbers.decimal:
                return

    def parse(self, row: Row) -> text.Parsed | None:
        """Return the record of a row, or None for a repeated header row, as in joined files."""
        line, cells = row
        width = len(self._names)
        if repeats_header(row, self._header):
            self._warn_once("header", f"line {line} repeats the header row; such rows are left out")
            return None
        if len(cells) < width or "".join(cells[width:]).strip():
            raise UsageError(
                f"line {line} has {counted(len(cells), 'cell')}, but {self._origin} has {width}",
                f"give each row a cell for each column, and quote cells that contain the separator; {_HEADER_HINT}",
            )
        if filled := [index for index in self._unnamed if cells[index].strip()]:
            raise UsageError(f"line {line}: column {filled[0] + 1} has text, but no name", _HEADER_HINT)
        named = {name: cells[index] for name, index in self._columns.items()}
        if "E+" in "".join(cells) and (rounded := next(filter(_ROUNDED.fullmatch, cells), None)):
            self._warn_once(
                "rounded",
                f"line {line}: a spreadsheet may have rounded a long number to {rounded}; to keep the digits, import "
                "the column into the spreadsheet as text",
            )
        return self._record(named, line)

    def _warn_once(self, kind: str, sentence: str) -> None:
        if kind not in self._warned:
            self._warned.add(kind)
            self._warn(sentence)

    def _record(self, cells: dict[str, str], line: int) -> text.Parsed:
        has_apostrophe = "'" in "".join(cells.values())
        if has_apostrophe and (guarded := next((cell for cell in cells.values() if cell != unmarked(cell)), None)):
            self._warn_once(
                "guarded",
                f"line {line}: the apostrophe of {guarded[:40]!r} only keeps a spreadsheet from reading a formula; "
                "such apostrophes are left out",
            )
            cells = {name: unmarked(cell) for name, cell in cells.items()}
        null = self._options.null
        fields = {name: "null" if cell == null else encode_basestring(cell) for name, cell in cells.items()}
        for name in self._json:
            fields[name] = self._json_cell(cells[name], line, name)
        if (first := next(iter(cells.values()))).strip(" :").lower() in _TOTALS:
            if not all(cell.strip() for cell in cells.values()):
                hint = "remove totals from the file; if this row is data, fill its empty cells"
                raise UsageError(f"line {line} is a row of totals: it begins with {first!r}, and has empty cells", hint)
            self._warn_once("total", f"line {line} begins with {first!r}, and becomes a record like the other rows")
        key = None if self._key is None else self._key_of(fields[self._key], line)
        value = self._template % tuple(fields.values())
        return text.Parsed(NewRecord(key, value.encode("utf-8", "backslashreplace")))

    def _key_of(self, field: str, line: int) -> bytes | None:
        """Return the key for the JSON of the key column. A string loses its quotes, unless a schema encodes it."""
        if field in ("null", '""'):
            self._warn_once("key", f"line {line} has no {self._key!r}; such rows become records without a key")
            return None
        is_plain = field.startswith('"') and "key" not in self._options.encoded
        return (json.loads(field) if is_plain else field).encode("utf-8", "backslashreplace")

    def _json_cell(self, cell: str, line: int, name: str) -> str:
        """Return the cell of a JSON column as compact JSON."""
        if cell == self._options.null or not (cell := cell.strip()):
            return "null"
        if number := self._numbers.as_json(cell, line, name):
            return number
        hint = (
            "write numbers without units or leading zeros, name the text for no value with --null-value, or leave the "
            "column out of --json-column"
        )
        cell = cell.lower() if cell in ("TRUE", "FALSE") else cell
        return exact_json.compact(
            json_lines.document_of(cell, f"line {line}: {cell[:40]!r} in the column {name!r}", hint)
        )


class Export(Table):
    """Reads the rows of `record consume -o csv`."""

    def _prepare(self) -> None:
        options = self._options
        self._columns = {name.lower(): index for name, index in self._columns.items()}
        self._is_exact = EXACT_TITLE in self._columns
        given = {
            "--key-column": options.key_column is not None,
            "--json-column": bool(options.json_columns),
            "--null-value": self._is_exact and options.null is not None,
        }
        if option := next(filter(given.get, given), None):
            raise UsageError(
                f"line {self._header.line or 1}: {option} does not apply to this export of `record consume -o csv`",
                f"leave out {option}: each row is a whole record",
            )
        if others := [name for name in self._columns if name not in (*TITLES, COUNT_TITLE, EXACT_TITLE)]:
            self._warn(f"these columns are no part of a record, and are left out: {', '.join(map(repr, others))}")
        if not self._is_exact:
            self._warn(
                f"the export has no column {EXACT_TITLE!r}, so binary and decoded data is written as the text of its "
                "cell, an empty key as null, and headers are split at commas; a new export keeps all of these"
            )

    @property
    def description(self) -> str:
        return "each row is a record, as `record consume -o csv` writes it"

    def _record(self, cells: dict[str, str], line: int) -> text.Parsed:
        shown = {name: unmarked(cells.get(name, "")) for name in ("key", "value", "headers")}
        if not (any(shown.values()) or cells.get("timestamp") or cells.get(EXACT_TITLE)):
            raise UsageError(f"line {line} has no key, value or timestamp", "remove totals and notes from the file")
        item: dict[str, Any] = {**shown, "key": shown["key"] or None, "headers": split_headers(shown["headers"])}
        if shown["headers"] and not self._is_exact and "=" not in shown["headers"].partition(",")[0]:
            raise UsageError(f"line {line}: the headers do not have the form name=value")
        if not self._is_exact:
            self._set_nulls(item, line)
        exact = _exact_fields(cells[EXACT_TITLE], shown, line) if cells.get(EXACT_TITLE) else {}
        documents = exact.pop("json", [])
        item |= exact | {"topic": unmarked(cells.get("topic", ""))}
        for part in ("key", "value"):
            if part in documents:
                item[part] = json_lines.document_of(shown[part], f"line {line}: the {part}")
            elif part in self._options.encoded:
                json_lines.parse_document(item, part, line)
        for name, read in (("partition", _partition), ("timestamp", _timestamp)):
            try:
                item[name] = read(unmarked(cells.get(name, "").strip()), line)
            except UsageError:
                if not self._options.as_new:
                    raise
        return json_lines.record_of(item, line, self._options.encoded)

    def _set_nulls(self, item: dict[str, Any], line: int) -> None:
        """Apply --null-value to a row without the column `exact`."""
        null = self._options.null
        if null is None and not item["value"]:
            raise UsageError(
                f"line {line}: the empty cell may be a tombstone or an empty value",
                "give --null-value '' to write empty cells as tombstones, or --null-value NULL to write empty values",
            )
        for holder, name in ((item, "key"), (item, "value"), *((header, "value") for header in item["headers"])):
            if holder[name] == null:
                holder[name] = None


def reader_of(header: Row, options: CsvOptions, numbers: Numbers, warn: Callable[[str], None]) -> Table:
    """Return the reader for the rows below a header row. Raises UsageError."""
    names = {cell.strip().lower() for cell in header.cells}
    is_export = names >= {*TITLES} or names >= {"key", "value", EXACT_TITLE}
    return (Export if is_export else Table)(header, options, numbers, warn)


def _exact_fields(cell: str, shown: dict[str, str], line: int) -> dict[str, Any]:
    """Return the fields of the cell `exact`. A field that contradicts an edited cell is refused."""
    exact = json_lines.document_of(cell, f"line {line}: the cell of {EXACT_TITLE!r}")
    try:
        null = exact.pop("null", "")
        expected = {part: null if exact[part] is None else exact[part] for part in ("key", "value") if part in exact}
        if "headers" in exact:
            expected["headers"] = headers_cell(exact["headers"], null)
        if "json" in exact:
            exact["json"] = list(exact["json"])
    except AttributeError, KeyError, TypeError:
        raise UsageError(f"line {line}: the cell of {EXACT_TITLE!r} is not as logctl writes it") from None
    if changed := [name for name in expected if expected[name] != shown[name]]:
        raise UsageError(
            f"line {line}: the cell of {changed[0]!r} was changed, and contradicts the cell of {EXACT_TITLE!r}",
            f"to write the changed text, remove the field {changed[0]!r} from the cell of {EXACT_TITLE!r}",
        )
    return dict(exact)


def _partition(cell: str, line: int) -> Any:
    cell = re.sub(r"(?<=[0-9])[.,]0+$", "", cell)
    if cell and not re.fullmatch("[0-9]{1,10}", cell):
        raise UsageError(f"line {line}: the partition {cell[:40]!r} is not a whole number")
    return exact_json.Number(cell) if cell else None


def _timestamp(cell: str, line: int) -> Any:
    """Return the milliseconds of a cell as a JSON number. A time without a zone is in UTC."""
    if not cell or re.fullmatch("-?[0-9]{13,19}", cell):
        return exact_json.Number(cell) if cell else None
    with suppress(ValueError, OverflowError):
        moment = datetime.fromisoformat(cell)
        moment = moment if moment.tzinfo else moment.replace(tzinfo=UTC)
        if not cell.isdecimal():
            return exact_json.Number(str((moment - _EPOCH) // timedelta(milliseconds=1)))
    raise UsageError(
        f"line {line}: the timestamp {cell[:40]!r} is not ISO 8601",
        "write timestamps as 2026-01-31T12:00:00.000Z, or give --as-new to assign new timestamps and partitions",
    )
