"""The session of a command: it asks for passwords at the terminal, and writes notes for the operator to stderr."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial

from logctl.admin.contexts.session import ClusterTarget, FrontEnd, Session, open_session, session_with
from logctl.admin.contexts.target import ConnectionSettings
from logctl.cli.shell.options import DEFAULT_TIMEOUT
from logctl.cli.shell.output import Progress, note, warn
from logctl.cli.shell.prompts import ask_unseen, choose_unseen
from logctl.cli.shell.throttling import announcer
from logctl.common.advice import advising
from logctl.common.durations import parse_timeout_s


@contextmanager
def connected(target: ClusterTarget, timeout: str, *, has_cluster: bool = True) -> Iterator[Session]:
    """Open the session that the common flags describe. Nothing is sent yet. Without `has_cluster`, the target is not
    looked up, and the session serves only to open others. Raises UsageError."""
    front_end = FrontEnd(ask_unseen, warn, announcer(), choose_unseen, waiting, note, _progress)
    opened = open_session if has_cluster else partial(session_with, ConnectionSettings(()))
    with advising(target), opened(target, parse_timeout_s(timeout), front_end) as session:
        yield session._replace(has_chosen_timeout=timeout != DEFAULT_TIMEOUT)


@contextmanager
def waiting() -> Iterator[Callable[[str], None]]:
    """Provide a function that prints each sentence once, and then shows the elapsed seconds on a terminal."""
    progress = Progress()
    printed: set[str] = set()

    def show(sentence: str) -> None:
        if sentence not in printed:
            printed.add(sentence)
            progress.clear()
            note(sentence)
        elif progress.due():
            progress.show_line(f"{sentence} ({progress.elapsed_s:.0f} s)")

    try:
        yield show
    finally:
        progress.clear()


@contextmanager
def _progress() -> Iterator[Callable[[str], None]]:
    """Provide a function that shows at most one progress line a second, on a terminal only."""
    progress = Progress()
    try:
        yield lambda line: progress.show_line(line) if progress.due() else None
    finally:
        progress.clear()
