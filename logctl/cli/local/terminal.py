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
    from pathlib import Path

    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.protection import ReachedCluster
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


def confirm_start(what: str, warnings: list[str], cluster: ReachedCluster, *, yes: bool, name: str | None) -> None:
    """Print the warnings of a harmful start, and have the start confirmed like any destructive change of the cluster.
    `what`: 'start an empty cluster'. Raises Declined."""
    from logctl.admin.changes.operation import Risk
    from logctl.admin.contexts.contexts import Context
    from logctl.admin.contexts.protection import guarding_context_of
    from logctl.cli.shell.confirm import confirm_command

    for warning in warnings:
        TERMINAL.warn(warning)
    context = guarding_context_of(cluster) or Context("")
    confirm_command(context, what, yes=yes, name=name, risk=Risk.DESTRUCTIVE)


def confirm_outage(warnings: list[str], *, yes: bool, blocking: bool) -> None:
    """Print the outages that a stop causes. Only --blocking or an answer at the terminal accepts them; -y asks for no
    question, and so refuses. Raises Declined."""
    if not warnings:
        return
    from logctl.cli.shell.confirm import agreed, can_ask

    for warning in warnings:
        TERMINAL.warn(warning)
    if not (blocking or (not yes and can_ask() and agreed("Stop despite the outage"))):
        raise Declined(
            "no node was stopped: the stop would cause an outage",
            "start the nodes that are down first, or add --blocking to accept the outage",
        )


def cluster_of_folder(folder: Path | None) -> ReachedCluster:
    """Return the id and the addresses of a data folder's cluster, running or not. None is a temporary folder."""
    from logctl.admin.contexts.protection import ReachedCluster
    from logctl.client.connection.link import Address
    from logctl.local import folder_copies, known_folders

    cluster_id = folder and (folder_copies.cluster_id_of(folder) or folder_copies.last_cluster_id(folder))
    if folder is None or not cluster_id:
        return ReachedCluster(None, ())
    return ReachedCluster(cluster_id, [Address("localhost", port) for port in known_folders.ports_of(folder)])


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
