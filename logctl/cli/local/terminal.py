"""Prints what `local` reports."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from logctl.common.errors import Declined, OperationFailed
from logctl.common.process_log import ProcessLog
from logctl.local.reporter import Reporter, ShowLine

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

_LINE_INTERVAL_S: Final = 5.0


class Terminal(Reporter):
    """Writes to stderr. The output module is imported on use: a node in the foreground seldom needs that module."""

    def note(self, message: str) -> None:
        from logctl.cli.shell.output import note

        note(message)

    @contextmanager
    def progress(self) -> Iterator[ShowLine]:
        """Show progress on a terminal in one line that is written over, and elsewhere every five seconds."""
        from logctl.admin.listings.text import neutral
        from logctl.cli.shell.output import Progress

        progress, shown_s = Progress(), time.monotonic()

        def show(line: str) -> None:
            nonlocal shown_s
            if progress.due():
                progress.show_line(neutral(line)[:79])
            elif not sys.stderr.isatty() and time.monotonic() - shown_s >= _LINE_INTERVAL_S:
                shown_s = time.monotonic()
                self.note(line)

        try:
            yield show
        finally:
            progress.clear()

    @contextmanager
    def download(self, engine: str) -> Iterator[ShowLine]:
        from logctl.cli.shell.output import Progress

        progress, count = Progress(), 0

        def count_file(name: str) -> None:
            nonlocal count
            count += 1
            if progress.due():
                progress.show_line(f"downloaded {count} files in {progress.elapsed_s:.0f} s; latest: {name}"[:100])

        try:
            yield count_file
        except KeyboardInterrupt:
            progress.clear()
            resume = f"the next `logctl engine install {engine}` resumes the download"
            self.note(f"interrupted: nothing was installed; {resume}")
            raise
        finally:
            progress.clear()

    def node_log(self, log_format: str) -> ProcessLog:
        return ProcessLog(sys.stderr, log_format)


TERMINAL: Final = Terminal()


def confirm_losses(warnings: list[str], *, yes: bool) -> None:
    """Warn of the records that a start deletes, and ask on a terminal. Scripts start unasked. Raises Declined."""
    refusal = Declined(
        "no node was started: the deletion of records was not confirmed",
        "start without the changed setting, or give -y",
    )
    _confirm(warnings, "Start although records are deleted", refusal, yes=yes)


def confirm_empty_start(warnings: list[str], *, yes: bool) -> None:
    """Warn that a folder's cluster is missing, and ask on a terminal. Scripts start unasked. Raises Declined."""
    refusal = Declined(
        "no node was started: the start of an empty cluster was not confirmed",
        "put the log directories back, or give -y",
    )
    _confirm(warnings, "Start an empty cluster", refusal, yes=yes)


def confirm_outage(warnings: list[str], *, yes: bool) -> None:
    """Warn of the outage that a stop causes, and ask on a terminal. Scripts stop unasked. Raises Declined."""
    refusal = Declined(
        "no node was stopped: the outage was not confirmed", "start the nodes that are down first, or give -y"
    )
    _confirm(warnings, "Stop despite the outage", refusal, yes=yes)


def _confirm(warnings: list[str], question: str, refusal: Declined, *, yes: bool) -> None:
    if not warnings:
        return
    from logctl.cli.shell.confirm import agreed, can_ask

    for warning in warnings:
        TERMINAL.warn(warning)
    if not yes and can_ask() and not agreed(question):
        raise refusal


def carry_out_change(session: Session, operation: Operation, command: str = "logctl up") -> None:
    """Show and carry out a change that belongs to a start, without a question."""
    from logctl.cli.shell.change import change
    from logctl.cli.shell.change_flags import ChangeFlags

    change(session, operation, ChangeFlags(yes=True, command=command))


def offer_change(session: Session, operation: Operation | Unresolved, yes: bool) -> bool:
    """Show a change that follows a start, and carry it out if the operator agrees. Returns False, without a preview,
    if no prompt is possible. Raises Declined for the answer no."""
    from logctl.cli.shell.change import change
    from logctl.cli.shell.change_flags import ChangeFlags
    from logctl.cli.shell.confirm import can_ask

    if not (yes or can_ask()):
        return False
    if change(session, operation, ChangeFlags(yes=yes, command="logctl up")):
        raise OperationFailed("the nodes run, but not all topics got their replicas")
    return True
