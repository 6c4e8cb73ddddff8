"""The statements that `logctl sql` was given, each with its place."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.sizes import SCRIPT_MAX_BYTES
from logctl.common.files.text import STDIN, read_text, source_name
from logctl.services.sql.model.ksql.script import split_statements


class ScriptStatement(NamedTuple):
    """`place`: the start of its error messages; empty for a single statement that was typed."""

    text: str
    place: str

    @contextmanager
    def named_in_errors(self) -> Iterator[None]:
        try:
            yield
        except LogctlError as error:
            error.message = f"{self.place}: {error.message}" if self.place else error.message
            raise


def read_statements(argument: str | None, files: Sequence[str]) -> list[ScriptStatement]:
    """From the argument, the files, or else stdin. Raises UsageError."""
    if argument is not None and files:
        raise UsageError("an SQL statement as an argument cannot be combined with --file")
    if argument == "run":
        raise UsageError("the options of `sql run` must come after `run`")
    if argument is not None and argument != STDIN:
        return _required(statements_of(argument, ""), "the argument")
    statements = []
    for path in files or [STDIN]:
        text = read_text(path, "--file" if files else "", max_bytes=SCRIPT_MAX_BYTES)
        statements += _required(statements_of(text, source_name(path)), source_name(path))
    return statements


def statements_of(text: str, source: str) -> list[ScriptStatement]:
    """Raises UsageError."""
    if any(character == "\0" or "\ud800" <= character <= "\udfff" for character in set(text)):
        raise UsageError(f"{source or 'the SQL statement'} contains a NUL character or bytes that are not UTF-8")
    found = split_statements(text)
    if source:
        return [ScriptStatement(one.text, f"{source}, statement at line {one.line}") for one in found]
    numbered = enumerate(found, 1)
    return [ScriptStatement(one.text, f"statement {number}" if len(found) > 1 else "") for number, one in numbered]


def _required(statements: list[ScriptStatement], source: str) -> list[ScriptStatement]:
    if not statements:
        raise UsageError(f"{source} contains no SQL statement", 'give a SQL statement, as in: logctl sql "SHOW TOPICS"')
    return statements
