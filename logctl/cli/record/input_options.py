"""The options of `record produce` that say how its input is read."""

from __future__ import annotations

from enum import Enum
from typing import TYPE_CHECKING, Annotated, NamedTuple

import typer

from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from logctl.admin.contexts.session import FrontEnd
    from logctl.admin.records.loading.csv_input import CsvFile


class Decimal(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    POINT = "point"
    COMMA = "comma"


JsonLines = Annotated[
    bool, typer.Option("--json", help="Read JSON records, as `record consume -o json` or `kcat -J` prints them.")
]
Csv = Annotated[
    bool,
    typer.Option("--csv", help="Read `record consume -o csv`, or any table with a header row as JSON values."),
]
KeyColumn = Annotated[
    str | None, typer.Option("--key-column", metavar="NAME", help="With --csv: the table's column that is the key.")
]
JsonColumns = Annotated[
    list[str] | None,
    typer.Option(
        "--json-column",
        metavar="NAME",
        help="With --csv: read this column's cells as JSON, such as numbers or true, and empty cells as null. "
        "Other cells are strings.",
    ),
]
HeaderRow = Annotated[
    int | None,
    typer.Option(
        "--header-row",
        metavar="LINE",
        min=1,
        help="With --csv: the line that names the columns, counted from 1. The lines above it are skipped.",
    ),
]
ColumnNames = Annotated[
    str | None,
    typer.Option("--column-names", metavar="NAME,...", help="With --csv: the columns of a table without a header row."),
]
DecimalSeparator = Annotated[
    Decimal | None,
    typer.Option(
        "--decimal-separator",
        help="With --json-column: whether 1.250 is 1.25 (point) or 1250 (comma). Default: as the other numbers show.",
    ),
]
Encoding = Annotated[
    str | None,
    typer.Option(
        "--encoding",
        metavar="NAME",
        help="Read the input in this encoding, such as windows-1252 or utf-16, and write it as UTF-8. Default: tables "
        "and JSON are UTF-8, and plain lines keep their bytes.",
    ),
]
DryRun = Annotated[
    bool, typer.Option("--dry-run", help="Check the whole input against the topic, and show its first records.")
]


class TableFlags(NamedTuple):
    """The options that need --csv."""

    key_column: str | None
    json_columns: list[str] | None
    header_row: int | None
    column_names: str | None
    decimal: Decimal | None

    def refuse_without_csv(self) -> None:
        """Raise UsageError if any of the options is given."""
        names = "--key-column", "--json-column", "--header-row", "--column-names", "--decimal-separator"
        for name, value in zip(names, self, strict=True):
            if value not in (None, []):
                raise UsageError(f"{name} needs --csv")

    def reader(
        self, null: str | None, encoded: Sequence[str], as_new: bool, front_end: FrontEnd
    ) -> Callable[[str], CsvFile]:
        """Return the function that gives the reader of a file by its name. Raises UsageError."""
        from functools import cache, partial

        from logctl.admin.records.loading.csv_header import HeaderOptions
        from logctl.admin.records.loading.csv_input import CsvFile
        from logctl.admin.records.loading.csv_loading import CsvOptions

        if self.header_row is not None and self.column_names is not None:
            raise UsageError("--column-names is for a table without a header row, and conflicts with --header-row")
        if self.decimal is not None and not self.json_columns:
            raise UsageError("--decimal-separator needs --json-column: all other cells stay text")
        names = () if self.column_names is None else tuple(name.strip() for name in self.column_names.split(","))
        if not all(names) or len(set(names)) < len(names):
            raise UsageError("--column-names has an empty or repeated name", "give each column a name of its own")
        header = HeaderOptions(self.header_row, names)
        decimal = {None: "", Decimal.POINT: ".", Decimal.COMMA: ","}[self.decimal]
        options = CsvOptions(self.key_column, tuple(self.json_columns or ()), null, encoded, as_new, header, decimal)
        return cache(partial(CsvFile, options=options, front_end=front_end))


def checked_encoding(name: str | None) -> str | None:
    """Return the value of --encoding. Raises UsageError unless it is None or names an encoding of text."""
    try:
        "a".encode("utf-8" if name is None else name)
    except LookupError, ValueError:
        hint = "give a name such as utf-16, windows-1252, windows-1250, iso-8859-1, mac-roman or shift-jis"
        raise UsageError(f"--encoding {name}: there is no such encoding", hint) from None
    return name
