"""The input of `record produce` as records: lines, JSON, rows of a table or whole files, encoded with their schemas."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import nullcontext, suppress
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.records.text import LineFormat, LineRun, Parsed, Records, SchemaMisfit
from logctl.cli.record import input as intake
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.lines import recoded, without_mark
from logctl.common.files.text import source_name

if TYPE_CHECKING:
    from logctl.admin.records.loading.csv_input import CsvFile
    from logctl.wire.records import RecordRun

_CELLS_HINT: Final = (
    "the cells of a table are strings: give --json-column NAME for each column of numbers or booleans, and "
    "--null-value '' to make empty cells null"
)


class InputStopped(Exception):
    """The schema of a line could not be fetched. The records before the line are still written."""

    def __init__(self, cause: LogctlError) -> None:
        self.cause = cause


class _CutOff(Exception):
    """Ctrl-C has ended the input, perhaps within a row."""


class Reading:
    """One pass over the input, which gives the records of each piece to `take`. `on_pause` is called before a read that
    may block, once nothing has come for `patience_s`. `rewinds`: regular files are left at their position.

    The lines of each file are numbered from the last record of the file before it on."""

    def __init__(
        self,
        interrupts: intake.Interrupts,
        meter: intake.Meter,
        take: Callable[[Records], None],
        patience_s: Callable[[], float] = lambda: 0.0,
        on_pause: Callable[[], None] = lambda: None,
        *,
        rewinds: bool = False,
    ) -> None:
        self.interrupts, self.meter, self.rewinds = interrupts, meter, rewinds
        self._take, self._patience_s, self._on_pause = take, patience_s, on_pause
        self._waiting: list[tuple[Parsed, int]] = []
        self._first_line = self._last_line = 0

    def add(self, record: Parsed, line: int) -> None:
        self._waiting.append((record, self._first_line + line))

    def add_run(self, run: RecordRun, line: int) -> None:
        self._hand_over()
        self._last_line = self._first_line + line + len(run.values) - 1
        self._take(LineRun(run, self._first_line + line))

    def end_file(self) -> None:
        self._hand_over()
        self._first_line = self._last_line

    def _hand_over(self) -> None:
        if records := self._waiting:
            self._waiting, self._last_line = [], records[-1][1]
            self._take(records)

    def pieces(self, descriptor: int, encoding: str | None, *, is_counted: bool = True) -> Iterator[bytes]:
        """Yield a file in UTF-8, and an empty piece at its end. Raises UsageError, and _CutOff."""
        pieces = intake.pieces(descriptor, self.interrupts, self._patience_s)
        pieces = self.meter.counted(pieces) if is_counted else pieces
        for piece in without_mark(pieces if encoding is None else recoded(pieces, encoding)):
            if piece is None:
                self._on_pause()
                continue
            yield piece
            if not piece:
                return
            self._hand_over()
        raise _CutOff


class Source(NamedTuple):
    """Where records come from and how a line is read. `encoding` None: the input is not recoded. `encode`: applies the
    schemas to the record of a line. `parse` None: `plain` reads the lines. `only_line` replaces the files. `csv`
    returns the reader of a CSV file by the file's name. `on_first_line` gets the first of each file's plain lines, with
    the file's name, and the key separator unless a schema reads the parts as JSON."""

    files: tuple[str, ...]
    parse: Callable[[bytes, int], Parsed | None] | None
    whole: bool
    plain: LineFormat
    encoding: str | None = None
    encode: Callable[[Parsed, int], Parsed] | None = None
    only_line: bytes | None = None
    csv: Callable[[str], CsvFile] | None = None
    on_first_line: Callable[[bytes, str, bytes | None], None] = lambda line, name, separator: None

    def read(self, reading: Reading) -> None:
        """Read all records. Raises UsageError and InputStopped, after the records before the faulty line."""
        read_file = self._read_whole if self.whole else self._read_text if self.csv is None else self._read_table
        if self.only_line is not None:
            self._read_lines([self.only_line], "--value", 0, reading)
            reading.end_file()
        for name in self.files:
            with intake.opened(name) as descriptor:
                rewinds = reading.rewinds and intake.is_regular(name)
                try:
                    with intake.rewound(descriptor) if rewinds else nullcontext(), suppress(_CutOff):
                        read_file(descriptor, name, reading)
                except UsageError, InputStopped:
                    reading.end_file()
                    raise
            reading.end_file()

    def _read_whole(self, descriptor: int, name: str, reading: Reading) -> None:
        value = intake.whole(descriptor, reading.interrupts, source_name(name))
        reading.meter.read_bytes += len(value)
        if reading.interrupts.pending:
            return
        record = self.plain.whole(value)
        try:
            reading.add(record if self.encode is None else self.encode(record, 1), 1)
        except UsageError as error:
            raise UsageError(error.reason, where=source_name(name)) from None

    def _read_table(self, descriptor: int, name: str, reading: Reading) -> None:
        assert self.csv is not None
        file, is_pipe = self.csv(source_name(name)), not intake.is_regular(name)
        with intake.naming(name):
            if file.may_have_open_numbers and not is_pipe:
                with intake.rewound(descriptor):
                    file.settle_numbers(reading.pieces(descriptor, self.encoding, is_counted=False))
            for record, number in file.records(reading.pieces(descriptor, self.encoding), is_pipe=is_pipe):
                reading.add(self._encoded(record, name, number), number)

    def _read_text(self, descriptor: int, name: str, reading: Reading) -> None:
        before = 0
        with intake.naming(name):
            groups = filter(None, intake.lines(reading.pieces(descriptor, self.encoding)))
            for lines in _without_last_blank(groups, cache(self._is_refused)):
                if not before and self.parse is None:
                    self.on_first_line(lines[0], source_name(name), None if self.encode else self.plain.separator)
                if run := self.plain.parse_run(lines) if self.parse is None and self.encode is None else None:
                    reading.add_run(run, before + 1)
                else:
                    self._read_lines(lines, name, before, reading)
                before += len(lines)

    def _is_refused(self, line: bytes) -> bool:
        try:
            parsed = self.plain.parse(line, 0) if self.parse is None else None
            if parsed is not None and self.encode is not None:
                self.encode(parsed, 0)
        except UsageError:
            return True
        return False

    def _read_lines(self, lines: list[bytes], name: str, before: int, reading: Reading) -> None:
        """Add the records of these lines. `before`: the number of earlier lines in the file."""
        parse = self.parse or self.plain.parse
        for number, line in enumerate(lines, before + 1):
            if (record := parse(line, number)) is not None:
                reading.add(self._encoded(record, name, number), number)

    def _encoded(self, record: Parsed, name: str, number: int) -> Parsed:
        try:
            return record if self.encode is None else self.encode(record, number)
        except UsageError as error:
            if self.csv and isinstance(error, SchemaMisfit) and not error.hint:
                error.hint = _CELLS_HINT
            raise
        except LogctlError as error:
            line_name = f"line {number} of {source_name(name)}"
            error.message = f"{line_name} was not produced, because encoding it with a schema failed: {error.message}"
            raise InputStopped(error) from None


def _without_last_blank(groups: Iterable[list[bytes]], is_refused: Callable[[bytes], bool]) -> Iterator[list[bytes]]:
    """Yield the groups of lines without the invalid empty or blank lines at the end of the input."""
    held: list[bytes] = []
    for lines in groups:
        end = len(lines)
        while end and not lines[end - 1].strip() and is_refused(lines[end - 1]):
            end -= 1
        if end:
            yield held + lines[:end] if held or end < len(lines) else lines
            held = []
        held = held or lines[end : end + 1]  # the first invalid line stops the input, so one stands for all
