"""The interactive prompt of `logctl sql`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from typing import Final

from prompt_toolkit import PromptSession
from prompt_toolkit.completion import CompleteEvent, Completer, Completion
from prompt_toolkit.document import Document
from prompt_toolkit.filters import is_searching
from prompt_toolkit.formatted_text import ANSI
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.output import create_output

from logctl.admin.listings.text import neutral
from logctl.cli.shell import output
from logctl.cli.sql.completion import SqlNames, completions
from logctl.cli.sql.history import PrivateHistory
from logctl.common.errors import LogctlError
from logctl.services.sql.model.ksql.script import is_complete

_EXIT_WORDS: Final = ("exit", "quit", "\\q")
_HELP_WORDS: Final = ("help", "?", "\\?")
_GREETING: Final = "End a statement with ';'. Tab completes, `help` shows examples, and Ctrl-D exits."
_HELP: Final = """\
SHOW TOPICS;  SHOW STREAMS;  SHOW TABLES;  SHOW QUERIES;
DESCRIBE orders;                                      -- the columns of a topic, stream or table
SELECT customer, sum(amount) FROM orders GROUP BY 1;  -- a one-time query, in DuckDB's SQL
PRINT orders FROM BEGINNING LIMIT 5;                  -- a topic's records as text
SELECT * FROM latest(customers);                      -- the last value of each key
CREATE STREAM sales (customer VARCHAR, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON');
SELECT * FROM sales EMIT CHANGES;                     -- new records, until Ctrl-C
CREATE TABLE totals AS SELECT customer, SUM(amount) AS total FROM sales GROUP BY customer;

Ctrl-C stops a statement or clears the input. Up and Ctrl-R recall earlier statements.
A statement that begins with a space is not saved in the history."""


class SqlCompleter(Completer):
    def __init__(self, names: SqlNames) -> None:
        self._names = names

    def get_completions(self, document: Document, complete_event: CompleteEvent) -> Iterator[Completion]:
        for found in completions(document.text, document.cursor_position, self._names):
            yield Completion(found.text, -found.replaced, display_meta=neutral(found.about))


def run_prompt(run: Callable[[str], object], names: SqlNames, label: str) -> None:
    """Call `run` with each input until the user leaves. A failure or Ctrl-C ends only the input that it occurs in."""
    prompt = PromptSession[str](
        ANSI(f"{label} sql> " if label else "sql> "),
        multiline=True,
        prompt_continuation=lambda width, line, wraps: "" if wraps else "...> ".rjust(width),
        key_bindings=_key_bindings(),
        history=PrivateHistory(),
        completer=SqlCompleter(names),
        complete_while_typing=False,
        complete_in_thread=True,
        output=create_output(sys.stderr),
    )
    output.note(_GREETING)
    while True:
        try:
            text = prompt.prompt()
        except EOFError:
            return
        except KeyboardInterrupt:
            continue
        if _word(text) in _EXIT_WORDS:
            return
        if _word(text) in _HELP_WORDS:
            for line in _HELP.splitlines():
                output.note(line)
        else:
            _run_reported(run, text)


def _run_reported(run: Callable[[str], object], text: str) -> None:
    try:
        try:
            run(text)
        finally:
            output.flush()
    except KeyboardInterrupt:
        output.note("the SQL statement was interrupted")
    except LogctlError as error:
        output.fail(error)


def _word(text: str) -> str:
    return text.strip().removesuffix(";").strip().lower()


def _key_bindings() -> KeyBindings:
    bindings = KeyBindings()

    @bindings.add("enter", filter=~is_searching)
    def accept_or_continue(event: KeyPressEvent) -> None:
        buffer = event.current_buffer
        if buffer.complete_state is not None and buffer.complete_state.current_completion is not None:
            buffer.complete_state = None
        elif is_complete(buffer.text) or _word(buffer.text) in ("", *_EXIT_WORDS, *_HELP_WORDS):
            buffer.validate_and_handle()
        else:
            buffer.insert_text("\n")

    return bindings
