"""The only module that prints: data to stdout, messages to stderr.

A listing is a `View`: items as a machine reads them, and columns that make a cell of an item. Every format is made from
that one pair. Control characters never reach a terminal raw, whichever client put them into a name or a message.
"""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from enum import Enum
from typing import Any, Final, NamedTuple

from logctl.admin.listings.columns import Column, UnknownColumnError, find_column, titled
from logctl.admin.listings.listing import Nested, View
from logctl.admin.listings.selection import all_columns, one_row_per_item, row_columns, select_rows, with_rows
from logctl.admin.listings.text import neutral, neutral_json, neutral_text
from logctl.common.errors import LogctlError, PartialFailure
from logctl.common.system import console


class Format(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    TABLE = "table"
    WIDE = "wide"
    JSON = "json"
    YAML = "yaml"
    CSV = "csv"
    NAME = "name"


class Layout(NamedTuple):
    """How the operator wants a listing laid out. `columns`: titles in the order wanted, all when empty; `sort`: a
    title, with '-' before it for the largest first; `terms`: the filter."""

    form: Format = Format.TABLE
    headers: bool = True
    columns: tuple[str, ...] = ()
    sort: str = ""
    terms: str = ""


class _Stdout:
    is_used = False


stdout: Final = _Stdout()
"""Whether the running command has written data, after which a document about a failure would corrupt the output."""

# -- data ------------------------------------------------------------------------------------------------------------


def show(view: View, form: Format, *, headers: bool = True) -> None:
    """Write the listing to stdout in the form asked for."""
    lay_out(view, Layout(form, headers))


def lay_out(view: View, layout: Layout) -> None:
    """Write the listing to stdout in the given layout, a large one in pieces: items that hold rows one by one, as they
    become known. Raises UsageError for a column that there is not."""
    warn_of_unused_columns(layout)
    if layout.form is Format.JSON:
        view = selected(view, layout)
        for piece in _json_pieces(view.document()):
            write_data(piece)
        return
    if view.picture and layout == Layout() and sys.stdout.isatty():
        from logctl.cli.shell.pictures import picture_text

        write(picture_text(view.picture))
        return
    left_out: dict[str, None] = {}
    nested = view.nested
    if view.empty and not (view.items or view.errors or view.lines) and layout == Layout() and sys.stdout.isatty():
        note(view.empty)
    elif nested is None or layout.form not in (Format.TABLE, Format.WIDE) or _names_item_column(view, layout):
        (write_csv if layout.form is Format.CSV else write)(laid_out(view, layout, left_out))
    else:
        _write_blocks(view, nested, layout, left_out)
    # The footnotes of a chart qualify its figures, so an export of the points has them too.
    for footnote in view.footnotes if view.picture or layout.form in (Format.TABLE, Format.WIDE) else ():
        flush()
        note(footnote)
    if left_out:
        flush()
        note(f"-o wide also shows {', '.join(left_out)}")


def warn_of_unused_columns(layout: Layout) -> None:
    """Warn of --columns with a format that has no columns."""
    if layout.columns and layout.form in (Format.JSON, Format.YAML, Format.NAME):
        warn(f"--columns has no effect with -o {layout.form.value}; use -o csv for chosen columns")


def _write_blocks(view: View, nested: Nested, layout: Layout, left_out: dict[str, None]) -> None:
    shown = 0
    view = selected(view, layout)
    for block in _blocks(view, nested, layout, left_out):
        write(f"\n{block}" if shown else block)
        shown += 1
        if shown == 1:
            flush()
    if not shown and not view.errors:
        note(view.empty or f"no {view.noun}")


def laid_out(view: View, layout: Layout, left_out: dict[str, None] | None = None) -> str:
    """Format the listing as text; titles of columns that the terminal has no room for are put into `left_out`. Raises
    UsageError for a column that there is not."""
    if layout.form is Format.CSV:
        return _csv_of(view, layout)
    if layout.form in (Format.TABLE, Format.WIDE) and _names_item_column(view, layout):
        return _joined_table(view, layout, left_out)
    view = selected(view, layout)
    if layout.form is Format.JSON:
        return as_json(view.document())
    if layout.form is Format.YAML:
        return as_yaml(view.document())
    if layout.form is Format.NAME:
        return "".join(f"{neutral(str(item['name']))}\n" for item in view.items)
    if view.plain is not None and layout.form is Format.TABLE and not layout.columns:
        return f"{neutral(view.plain)}\n"
    if view.lines is not None and layout.form is Format.TABLE and not layout.columns:
        return "".join(f"{neutral_text(line)}\n" for line in view.lines)
    if view.nested is None:
        return _table_of(_table_columns(view, layout), view.items, layout, left_out)
    return "\n".join(_blocks(view, view.nested, layout, left_out))


def _named_columns(view: View, layout: Layout) -> list[Column]:
    """Return the columns that --columns names. Raises UsageError for an unknown title."""
    columns = all_columns(view)
    with _related_hint(view):
        return [titled(columns, title) for title in layout.columns]


def _names_item_column(view: View, layout: Layout) -> bool:
    """Return whether --columns names a column that a table below a headline lacks. Raises UsageError."""
    if not layout.columns:
        return False
    return not all(find_column(row_columns(view), column.title) for column in _named_columns(view, layout))


def _table_columns(view: View, layout: Layout) -> list[Column]:
    """Return the columns of a flat listing's table, or of the table below a headline."""
    if layout.columns:
        return [titled(row_columns(view), title) for title in layout.columns]
    return [column for column in row_columns(view) if layout.form is Format.WIDE or not column.wide]


def _joined_table(view: View, layout: Layout, left_out: dict[str, None] | None) -> str:
    """Format a nested listing as one table without headlines. If no column of the rows is named, an item has one
    line."""
    columns, rows = _named_columns(view, layout), _selected_rows(view, layout)
    if not any(find_column(row_columns(view), column.title) for column in columns):
        rows = one_row_per_item(rows)
    return _table_of(columns, rows, layout, left_out)


def selected(view: View, layout: Layout) -> View:
    """Return the view with the layout's filter and sort applied."""
    if not (layout.sort or layout.terms):
        return view
    view = with_rows(view, _selected_rows(view, layout))
    return view._replace(plain=None, lines=None, empty="no row matches the filter") if layout.terms else view


def _selected_rows(view: View, layout: Layout) -> Iterable[Mapping[str, Any]]:
    from logctl.admin.listings.wording import counted

    with _related_hint(view):
        rows, undecided = select_rows(view, layout.terms, layout.sort, names_only=layout.form is Format.NAME)
    if undecided:
        note(f"the filter left out {counted(undecided, 'row')} with an unknown value")
    return rows


@contextmanager
def _related_hint(view: View) -> Iterator[None]:
    """Name the related command in the error about a column that only that command has."""
    try:
        yield
    except UnknownColumnError as error:
        command, columns = view.related() if view.related else ("", ())
        if found := find_column(columns, error.title):
            error.hint = f"`{command}` has the column {found.title}"
        raise


def shows_details(layout: Layout) -> bool:
    """Return whether the output includes those details of a nested listing that no option has asked for."""
    if layout.form in (Format.TABLE, Format.WIDE):
        return layout.headers and sys.stdout.isatty()
    return layout.form in (Format.JSON, Format.YAML)


def _blocks(view: View, nested: Nested, layout: Layout, left_out: dict[str, None] | None) -> Iterator[str]:
    columns = _table_columns(view, layout)
    details = nested.details if nested.always_details or shows_details(layout) else None
    earlier_rows = 0
    for item in view.items:
        is_plain = layout.form is Format.TABLE and not (layout.columns or layout.sort or layout.terms)
        if nested.brief and is_plain and layout.headers and sys.stdout.isatty() and (brief := nested.brief(item)):
            yield brief
            continue
        rows = nested.beside_headline(item) if nested.beside_headline and is_plain else item[nested.field]
        headline = nested.headline(item) + (details(item) if details else "")
        own = nested.plain_columns(item) if nested.plain_columns and is_plain else None
        yield headline + (_table_of(own or columns, rows, layout, left_out, earlier_rows) if rows else "")
        earlier_rows += len(rows or ())
        second_columns, second_rows = nested.second_table(item) if nested.second_table else ((), ())
        if second_rows and not layout.columns:
            shown = [column for column in second_columns if layout.form is Format.WIDE or not column.wide]
            yield _table_of(shown, second_rows, layout, left_out, earlier_rows)


def _csv_of(view: View, layout: Layout) -> str:
    """Format the listing as CSV. A row of a nested listing begins with its item's name, unless --columns gives the name
    another place."""
    columns = _named_columns(view, layout) or all_columns(view)
    if view.nested is not None and not find_column(columns, view.nested.title):
        columns.insert(0, all_columns(view)[0])
    return as_csv(columns, _selected_rows(view, layout), layout.headers)


def finish(errors: Mapping[str, LogctlError]) -> None:
    """Raise PartialFailure if parts of a printed listing could not be read, with the hint that all errors share."""
    if errors:
        hints = {error.hint for error in errors.values() if error.hint}
        raise PartialFailure(
            "this logctl command's output is incomplete",
            [str(error) for error in errors.values()],
            hints.pop() if len(hints) == 1 else "",
        )


def as_json(document: object) -> str:
    return neutral_json(json.dumps(document, indent=2, ensure_ascii=console.may_recode_stdout())) + "\n"


def as_json_line(document: object) -> str:
    """Format the document as one line of JSON."""
    return neutral_json(json.dumps(document, ensure_ascii=console.may_recode_stdout())) + "\n"


def _json_pieces(document: object) -> Iterator[str]:
    """Yield the text of `as_json` in pieces, so that a large text is never held whole."""
    from logctl.cli.shell.indented_json import indented_pieces

    yield from map(neutral_json, indented_pieces(document, console.may_recode_stdout()))
    yield "\n"


def as_yaml(document: object) -> str:
    from logctl.common.files.yaml_dump import dump_yaml

    return dump_yaml(document)


def as_csv(columns: Sequence[Column], items: Iterable[Mapping[str, Any]], headers: bool) -> str:
    """Format the items as CSV, for `write_csv`."""
    from logctl.common.files.spreadsheets import csv_row

    titles = [column.title.lower().replace("-", "_") for column in columns]
    read = [column.value or column.cell for column in columns]
    rows = ([value(item) for value in read] for item in items)
    empty = "" if len(columns) == 1 else None  # readers skip an empty line
    lines = (csv_row([empty if cell in ("", None) else cell for cell in row]) for row in rows)
    return (csv_row(titles) if headers else "") + "".join(lines)


def as_table(columns: Sequence[Column], items: Iterable[Mapping[str, Any]]) -> str:
    """Format the items as a table, fitted to the terminal's width if stdout is a terminal."""
    return _table_of(columns, items, Layout(Format.WIDE), None)


def _table_of(
    columns: Sequence[Column],
    items: Iterable[Mapping[str, Any]],
    layout: Layout,
    left_out: dict[str, None] | None,
    earlier_rows: int = 0,
) -> str:
    from logctl.admin.listings.tables import cells, drawn, fitted

    rows = cells(columns, items)
    titles: Sequence[str] = [column.title for column in columns] if layout.headers else []
    width = terminal_width()
    if width is not None:
        whole = left_out is None or layout.form is Format.WIDE or bool(layout.columns)
        columns, titles, rows, missing = fitted(columns, rows, width, titles=layout.headers, whole=whole)
        (left_out if left_out is not None else {}).update(dict.fromkeys(missing))
    rows = [titles, *rows] if titles else rows
    return drawn(columns, rows, earlier_rows) if rows else ""


def terminal_width() -> int | None:
    """Return the width of the terminal, or None if stdout is not a terminal."""
    if not sys.stdout.isatty():
        return None
    return os.get_terminal_size(sys.stdout.fileno()).columns or None


def write(text: str) -> None:
    """Write text to stdout in the encoding of the locale."""
    stdout.is_used = True
    sys.stdout.write(text)


def write_data(text: str) -> None:
    """Write JSON or CSV to stdout as UTF-8, whatever the locale."""
    if (sys.stdout.encoding or "utf-8").lower() in ("utf-8", "utf8"):
        write(text)
    else:
        sys.stdout.flush()
        write_bytes(text.encode())


def write_csv(text: str) -> None:
    """Write CSV to stdout. Control characters are escaped only on a terminal."""
    write_data(neutral_text(text) if sys.stdout.isatty() else text)


def write_document(document: object, form: Format) -> None:
    """Write a document in JSON or YAML."""
    write_data(as_json(document) if form is Format.JSON else as_yaml(document))


def write_bytes(data: bytes, *, at_once: bool = False) -> None:
    """Write bytes to stdout unchanged. With `at_once`, flush them."""
    stdout.is_used = True
    sys.stdout.buffer.write(data)
    if at_once:
        sys.stdout.buffer.flush()


def write_remote(text: str, *, to_stderr: bool) -> None:
    """Write and flush the output of a remote program. Control characters are escaped only on a terminal."""
    stream = sys.stderr if to_stderr else sys.stdout
    if stream.isatty():
        stream.write(neutral_text(text))
    elif to_stderr:
        stream.write(text)
    else:
        sys.stdout.flush()
        sys.stdout.buffer.write(text.encode("utf-8", "surrogateescape"))
    stream.flush()


def flush() -> None:
    sys.stdout.flush()


# -- conversation ----------------------------------------------------------------------------------------------------


def note(sentence: str) -> None:
    """Print a sentence for the operator on stderr. The commands of a procedure get a line each."""
    from logctl.admin.listings.wording import procedure_lines

    print("\n".join(map(neutral, procedure_lines(sentence))), file=sys.stderr, flush=True)


def warn(sentence: str) -> None:
    note(f"warning: {sentence}")


def fail(error: LogctlError) -> None:
    """Print an error to stderr: the message, each item of a partial failure, and the hint."""
    for line in error.lines or (error.message,):
        note(f"error: {line}")
    if isinstance(error, PartialFailure):
        for sentence in error.failures:
            note(f"  {sentence}")
    if error.hint:
        note(f"hint: {error.hint}")


class Progress:
    """One line at stderr that is written over, when stderr is a terminal; otherwise silent."""

    def __init__(self) -> None:
        self._shown = sys.stderr.isatty()
        self._began_s = self._last_s = time.monotonic()
        self._width = 0

    def due(self) -> bool:
        """Return whether the next progress line is due, which is once a second on a terminal."""
        now = time.monotonic()
        if not self._shown or now - self._last_s < 1.0:
            return False
        self._last_s = now
        return True

    def show_line(self, sentence: str) -> None:
        """Replace the progress line. The text is cut to the terminal's width, because a wrapped line cannot be
        overwritten."""
        sentence = neutral(sentence)
        with suppress(OSError, ValueError):
            if columns := os.get_terminal_size(sys.stderr.fileno()).columns:
                sentence = sentence[: columns - 1]
        sys.stderr.write(f"\r{sentence:<{self._width}}")
        sys.stderr.flush()
        self._width = len(sentence)

    @property
    def elapsed_s(self) -> float:
        return max(1e-9, time.monotonic() - self._began_s)

    def clear(self) -> None:
        """Erase the progress line."""
        if self._width:
            sys.stderr.write(f"\r{'':<{self._width}}\r")
            sys.stderr.flush()
            self._width = 0
