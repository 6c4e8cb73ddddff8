"""Writes the rows of a result to stdout as they arrive, in the formats of listings."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from json.encoder import encode_basestring
from math import isfinite
from typing import Any, Final

from logctl.admin.listings.columns import Column
from logctl.admin.listings.text import neutral, neutral_json
from logctl.cli.shell import output
from logctl.cli.shell.output import Format, Layout
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.spreadsheets import csv_row
from logctl.services.sql.admin.result_values import (
    document_value,
    is_number_type,
    json_text,
    parsed_json,
    row_document,
    unique_names,
    value_text,
)
from logctl.services.sql.model.continuous.plan import SqlColumn

Rows = Sequence[Sequence[Any]]

_FITTED_ROWS_MAX: Final = 1000
_FITTED_CHARACTERS_MAX: Final = 1 << 20
"""A table up to these sizes is held back until its end, and fitted to the terminal."""
_WRAPPED_CELL_MAX: Final = 10_000
"""Characters. The time for wrapping grows with the square of a word's length."""
_PADDED_CELLS_MAX: Final = 80
"""In a streamed table, a longer value does not widen its column."""
_JSON_WRITERS: Final[dict[type, Callable[[Any], str]]] = {
    str: encode_basestring,
    int: str,
    type(None): lambda value: "null",
}


class ResultWriter:
    """`is_endless`: the rows of a push query, which are written at once and not as one document."""

    def __init__(self, columns: Sequence[SqlColumn], layout: Layout, is_endless: bool) -> None:
        self._names = unique_names([column.name for column in columns])
        self._types = [column.type for column in columns]
        self._layout = layout
        self._is_endless = is_endless
        self._has_begun = False

    def write(self, rows: Rows) -> None:
        self._write(rows)
        self._has_begun = True

    def _write(self, rows: Rows) -> None:
        raise NotImplementedError

    def finish(self, notices: Sequence[str], error: LogctlError | None = None) -> None:
        """`error`: why the rows so far are not the whole result."""
        if not self._has_begun and error is None:
            self.write(())

    def _columns(self) -> list[dict[str, str]]:
        return [{"name": name, "type": type_name} for name, type_name in zip(self._names, self._types, strict=True)]


def _ending(notices: Sequence[str], error: LogctlError | None) -> dict[str, Any]:
    """The fields behind the rows of a document."""
    failures = [] if error is None else [error]
    errors = [{"name": "rows", "error": one.kafka_name, "message": one.message, "hint": one.hint} for one in failures]
    return {"notices": list(notices), "complete": error is None, "errors": errors}


class JsonResultWriter(ResultWriter):
    def __init__(self, columns: Sequence[SqlColumn], layout: Layout, is_endless: bool) -> None:
        super().__init__(columns, layout, is_endless)
        self._separator = "\n    "
        self._template = "{" + ", ".join(f"{json_text(name).replace('%', '%%')}: %s" for name in self._names) + "}"

    def _write(self, rows: Rows) -> None:
        columns = map(_json_texts, self._types, zip(*rows, strict=True), strict=False)
        lines = [neutral_json(self._template % texts) for texts in zip(*columns, strict=True)]
        if self._is_endless:
            output.write_data("".join(f"{line}\n" for line in lines))
            return
        if not self._has_begun:
            output.write_data(f'{{\n  "columns": {neutral_json(json_text(self._columns()))},\n  "rows": [')
        if lines:
            output.write_data(self._separator + ",\n    ".join(lines))
            self._separator = ",\n    "

    def finish(self, notices: Sequence[str], error: LogctlError | None = None) -> None:
        super().finish(notices, error)
        if self._has_begun and not self._is_endless:
            output.write_data("\n  ]," + output.as_json(_ending(notices, error)).removeprefix("{"))


def _json_texts(column_type: str, values: Sequence[Any]) -> Sequence[str]:
    if column_type == "JSON":
        return [json_text(document_value(parsed_json(value))) for value in values]
    writers = _JSON_WRITERS
    return [writers[type(value)](value) if type(value) in writers else _json_text(value) for value in values]


def _json_text(value: Any) -> str:
    return repr(value) if type(value) is float and isfinite(value) else json_text(document_value(value))


class _YamlNumber(str):
    """The digits of a number, which YAML writes without quotes."""


class YamlResultWriter(ResultWriter):
    def __init__(self, columns: Sequence[SqlColumn], layout: Layout, is_endless: bool) -> None:
        import yaml

        super().__init__(columns, layout, is_endless)
        dumper: Any = type("ResultDumper", (yaml.SafeDumper,), {})
        dumper.add_representer(_YamlNumber, _represent_number)
        self._dumper = dumper

    def _write(self, rows: Rows) -> None:
        import yaml

        if not (self._has_begun or self._is_endless):
            output.write(output.as_yaml({"columns": self._columns()}) + ("rows:\n" if rows else "rows: []\n"))
        if rows:
            documents = [row_document(self._names, self._types, row, _YamlNumber) for row in rows]
            output.write(yaml.dump(documents, Dumper=self._dumper, sort_keys=False, default_flow_style=False))

    def finish(self, notices: Sequence[str], error: LogctlError | None = None) -> None:
        super().finish(notices, error)
        if self._has_begun and not self._is_endless:
            output.write(output.as_yaml(_ending(notices, error)))


def _represent_number(dumper: Any, digits: _YamlNumber) -> Any:
    kind = "int" if digits.lstrip("-").isdecimal() else "float"
    return dumper.represent_scalar(f"tag:yaml.org,2002:{kind}", str(digits))


class CsvResultWriter(ResultWriter):
    """NULL is an empty cell, and an empty text is `""`."""

    def _write(self, rows: Rows) -> None:
        titles = [self._names] if self._layout.headers and not self._has_begun else []
        output.write_csv("".join([csv_row(row, value_text) for row in (*titles, *rows)]))


class NameResultWriter(ResultWriter):
    def __init__(self, columns: Sequence[SqlColumn], layout: Layout, is_endless: bool) -> None:
        super().__init__(columns, layout, is_endless)
        names = [name.lower() for name in self._names]
        if len(names) > 1 and "name" not in names:
            raise UsageError(
                f"-o name prints one column, but the result has {len(names)} columns and none is called 'name'",
                "SELECT only one column for -o name, or print all columns with -o csv",
            )
        self._index = names.index("name") if "name" in names else 0

    def _write(self, rows: Rows) -> None:
        output.write("".join(f"{neutral(value_text(row[self._index]))}\n" for row in rows))


class TableResultWriter(ResultWriter):
    """A small table is fitted to the terminal. A large or endless table takes its widths from the rows so far."""

    def __init__(self, columns: Sequence[SqlColumn], layout: Layout, is_endless: bool) -> None:
        super().__init__(columns, layout, is_endless)
        self._titles = [neutral(name) for name in self._names]
        self._are_numbers = [is_number_type(type_name) for type_name in self._types]
        self._held: list[Sequence[str]] = []
        self._held_characters = 0
        self._widths: list[int] = []
        """Empty until the first line is written."""

    def _write(self, rows: Rows) -> None:
        columns = [_cells(values) for values in zip(*rows, strict=True)]
        self._held += zip(*columns, strict=True)
        self._held_characters += sum(sum(map(len, cells)) for cells in columns)
        is_large = len(self._held) > _FITTED_ROWS_MAX or self._held_characters > _FITTED_CHARACTERS_MAX
        if self._held and (self._widths or self._is_endless or is_large):
            self._write_held()

    def finish(self, notices: Sequence[str], error: LogctlError | None = None) -> None:
        if self._widths or (error is not None and not self._held):
            return
        width = output.terminal_width() if self._layout.form is Format.TABLE else None
        if width is None or any(len(cell) > _WRAPPED_CELL_MAX for row in self._held for cell in row):
            self._write_held()
        else:
            self._write_fitted(width)

    def _write_held(self) -> None:
        titles = [self._titles] if self._layout.headers and not self._widths else []
        rows, self._held = [*titles, *self._held], []
        self._widths = self._widths or [0] * len(self._titles)
        columns = [self._padded(index, cells) for index, cells in enumerate(zip(*rows, strict=True))]
        output.write("".join([f"{line}\n" for line in map("  ".join, zip(*columns, strict=True))]))

    def _padded(self, index: int, cells: Sequence[str]) -> Sequence[str]:
        if index == len(self._titles) - 1 and not self._are_numbers[index]:
            return cells
        lengths = list(map(len if all(map(str.isascii, cells)) else _cell_count, cells))
        width = self._widths[index] = max(self._widths[index], min(max(lengths), _PADDED_CELLS_MAX))
        pad = str.rjust if self._are_numbers[index] else str.ljust
        return [pad(cell, width + len(cell) - length) for cell, length in zip(cells, lengths, strict=True)]

    def _write_fitted(self, width: int) -> None:
        """Texts are wrapped. If that is not enough, columns are left out from the right."""
        from logctl.admin.listings.tables import drawn, fitted

        columns = [
            Column(title, str, number=is_number, prose=not is_number, spare=int(index > 0))
            for index, (title, is_number) in enumerate(zip(self._titles, self._are_numbers, strict=True))
        ]
        table = fitted(columns, self._held, width, titles=self._layout.headers)
        if rows := [table.titles, *table.rows] if table.titles else table.rows:
            output.write(drawn(table.columns, rows))
        if table.left_out:
            output.flush()
            names = ", ".join(reversed(table.left_out))
            advice = "SELECT fewer columns, or use -o wide"
            output.note(f"columns not shown at a terminal width of {width}: {names}; {advice}")


def _cells(values: Sequence[Any]) -> Sequence[str]:
    """One column at a time, which is several times faster than one row at a time."""
    texts = list(map(str if set(map(type, values)) <= {str, int} else value_text, values))
    joined = "".join(texts)
    return texts if joined.isascii() and joined.isprintable() else list(map(neutral, texts))


def _cell_count(text: str) -> int:
    """The width in a terminal."""
    if text.isascii():
        return len(text)
    from wcwidth import wcswidth

    return max(0, int(wcswidth(text))) or len(text)


_WRITERS: Final[dict[Format, type[ResultWriter]]] = {
    Format.TABLE: TableResultWriter,
    Format.WIDE: TableResultWriter,
    Format.JSON: JsonResultWriter,
    Format.YAML: YamlResultWriter,
    Format.CSV: CsvResultWriter,
    Format.NAME: NameResultWriter,
}


def result_writer(columns: Sequence[SqlColumn], layout: Layout, *, is_endless: bool = False) -> ResultWriter:
    """Raises UsageError if the format cannot show these columns."""
    return _WRITERS[layout.form](columns, layout, is_endless)
