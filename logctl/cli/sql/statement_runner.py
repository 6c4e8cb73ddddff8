"""Runs statements at the terminal: rows to stdout, progress and notices to stderr, changes through their preview."""

from __future__ import annotations

import signal
import threading
from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, suppress
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.session import Session, session_with
from logctl.admin.listings.wording import counted
from logctl.cli.shell import output
from logctl.cli.shell.command import StatementOptions
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.output import Format, Progress
from logctl.cli.shell.session import connected
from logctl.cli.shell.signals import termination_as_interrupt
from logctl.cli.sql.result_output import result_writer
from logctl.cli.sql.scripts import ScriptStatement
from logctl.common.errors import Cancelled, LogctlError, UsageError
from logctl.services.sql.admin.answer import SqlAnswer, SqlOptions
from logctl.services.sql.admin.statements import prepare
from logctl.services.sql.model.ksql.script import is_adhoc

if TYPE_CHECKING:
    from logctl.services.sql.admin.definitions.create import CreateStatement
    from logctl.services.sql.model.ksql.statements import SqlStatement

_BAR_CELLS: Final = 20


@contextmanager
def statement_runner(common: StatementOptions, options: SqlOptions) -> Iterator[StatementRunner]:
    with connected(common.target, common.timeout) as session:
        yield StatementRunner(session, common, options)


class StatementRunner:
    """Keeps what SET has set from one statement to the next."""

    def __init__(self, session: Session, common: StatementOptions, options: SqlOptions) -> None:
        self.session = session
        self._common = common
        self._options = options
        self._initial_options = options

    def run_script(self, statements: Sequence[ScriptStatement]) -> int:
        """Returns the exit code. The syntax of all KSQL statements is checked before the first statement runs."""
        self._check_parquet(statements)
        parsed = [_parsed(statement) for statement in statements]
        if all(meaning is None for meaning in parsed):  # ad-hoc queries start sooner without KSQL's modules
            return max(map(self._run_named, statements), default=Exit.DONE)
        from logctl.services.sql.model.ksql.statements import (
            CreateAsSelect,
            CreateRelation,
            InsertSelect,
            SetProperty,
        )

        codes: list[int] = []
        creations: list[CreateStatement] = []
        for statement, meaning in zip(statements, parsed, strict=True):
            if isinstance(meaning, SetProperty):
                self._options = self._options.with_property(meaning, self._initial_options)
            elif isinstance(meaning, CreateRelation | CreateAsSelect | InsertSelect):
                from logctl.services.sql.admin.definitions.create import CreateStatement

                creations.append(CreateStatement(statement.text, meaning, self._options, statement.place))
            else:
                codes.append(self._create(creations))
                creations = []
                codes.append(self._run_named(statement))
        return max([*codes, self._create(creations)])

    def _run_named(self, statement: ScriptStatement) -> int:
        with statement.named_in_errors():
            code = self._run(statement.text)
        output.flush()
        return code

    def _create(self, creations: Sequence[CreateStatement]) -> int:
        """Consecutive definitions are one change, so that a preview can use the streams and tables before it."""
        if not creations:
            return Exit.DONE
        from logctl.cli.shell.change import change
        from logctl.services.sql.admin.definitions.create import CreateDefinitions

        with self._new_session() as session:
            return change(session, CreateDefinitions(tuple(creations)), self._common.flags)

    def _new_session(self) -> AbstractContextManager[Session]:
        """Each statement has its own connections: Ctrl-C can leave a request without its response."""
        first = self.session
        return session_with(first.connection_settings, first.target, first.timeout_s, first.front_end)

    def _check_parquet(self, statements: Sequence[ScriptStatement]) -> None:
        if self._options.parquet_file is None:
            return
        if len(statements) != 1 or not is_adhoc(statements[0].text):
            raise UsageError("--parquet needs exactly one statement, a SELECT without EMIT")
        if self._common.flags.dry_run or self._common.layout != output.Layout():
            raise UsageError("--parquet cannot be combined with --dry-run, --output or --no-headers")

    def _run(self, text: str) -> int:
        progress, cancelled = Progress(), threading.Event()

        def show_progress(records_read: int, records_total: int) -> None:
            if progress.due():
                progress.show_line(progress_line(records_read, records_total, progress.elapsed_s))

        options = self._options._replace(on_progress=show_progress, cancelled=cancelled)
        with self._new_session() as session:
            try:
                with termination_as_interrupt(), _interruptible(cancelled):
                    prepared = prepare(session, text, options)
                    if isinstance(prepared, SqlAnswer):
                        with prepared:
                            self._show(prepared, progress)
                        return Exit.DONE
            finally:
                progress.clear()
            from logctl.cli.shell.change import change

            return change(session, prepared, self._common.flags)

    def _show(self, answer: SqlAnswer, progress: Progress) -> None:
        layout = self._common.layout
        has_rows = bool(answer.columns) and self._options.parquet_file is None
        writer = result_writer(answer.columns, layout, is_endless=answer.is_endless) if has_rows else None
        failure: LogctlError | None = Cancelled("the SQL statement was interrupted")
        row_count = noted = 0
        try:
            for batch in answer.batches():
                if batch and writer is not None:
                    progress.clear()
                    writer.write(batch)
                    output.flush()
                row_count += len(batch)
                if answer.is_endless:
                    noted = _note(answer.notices, noted)
            failure = None if answer.is_endless else answer.incompleteness()
            if failure is not None and writer is not None and not row_count:
                writer.write(())
        except LogctlError as error:
            failure = error
            raise
        finally:
            progress.clear()
            if failure is not None:
                with suppress(LogctlError):
                    answer.close()  # completes the notices
            if writer is not None:
                writer.finish(answer.notices, failure)
            output.flush()
            _note(answer.notices, noted)
        if writer is not None and layout.form in (Format.TABLE, Format.WIDE) and output.terminal_width():
            output.note(f"{counted(row_count, 'row')} in {progress.elapsed_s:.1f} s")
        if failure is not None and not self._options.accepts_gaps:
            raise failure


def _parsed(statement: ScriptStatement) -> SqlStatement | None:
    """None for an ad-hoc query, which DuckDB parses."""
    if is_adhoc(statement.text):
        return None
    from logctl.services.sql.model.ksql.parsing import parse_statement

    with statement.named_in_errors():
        return parse_statement(statement.text)


def _note(notices: Sequence[str], noted: int) -> int:
    """Print the notices behind the first `noted`, and return their new count."""
    for notice in notices[noted:]:
        output.note(notice)
    return len(notices)


def progress_line(records_read: int, records_total: int, elapsed_s: float) -> str:
    rate = f"{records_read / elapsed_s:,.0f}/s"
    if records_total <= 0:
        return f"{counted(records_read, 'record')} read, {rate}"
    share = min(1.0, records_read / records_total)
    bar = ("#" * int(share * _BAR_CELLS)).ljust(_BAR_CELLS, ".")
    return f"[{bar}] {int(share * 100):3}%  {records_read:,} of {records_total:,} records, {rate}"


@contextmanager
def _interruptible(cancelled: threading.Event) -> Iterator[None]:
    """Ctrl-C also sets `cancelled`, and leaves the block as KeyboardInterrupt. DuckDB would turn an interrupt during a
    query or one of its callbacks into an error of its own."""

    def interrupt(number: int, frame: object) -> None:
        cancelled.set()
        raise KeyboardInterrupt

    is_main_thread = threading.current_thread() is threading.main_thread()
    is_handled = is_main_thread and signal.getsignal(signal.SIGINT) is signal.default_int_handler
    if is_handled:
        signal.signal(signal.SIGINT, interrupt)
    try:
        yield
    except Exception:
        if not cancelled.is_set():
            raise
        raise KeyboardInterrupt from None
    finally:
        if is_handled:
            signal.signal(signal.SIGINT, signal.default_int_handler)
