"""--all-contexts: makes one read of every context's cluster, in parallel.

Theory of operation
-------------------
Each context gets its own settings, session and poller, which a watch keeps between its rounds. Nothing that names or
enters one cluster applies to another: such options are refused, and such environment variables are ignored.

The contexts are looked up one after the other in the caller's thread, because that may prompt for a secret. Only the
reads run in threads, which cannot prompt. Their messages are shown afterwards, each with its context.
"""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from contextlib import ExitStack
from contextvars import copy_context
from typing import Final

from logctl.admin.contexts import contexts
from logctl.admin.contexts.combined_listing import combined_view
from logctl.admin.contexts.session import FrontEnd, Session, session_with
from logctl.admin.contexts.target import (
    BOOTSTRAP_VARIABLE,
    CONTEXT_VARIABLE,
    ClusterTarget,
    mirror_side,
    refuse_to_ask,
    resolve_connection,
)
from logctl.admin.listings.listing import Listing, View
from logctl.client.deadline import LOOK_AGAIN_S, Deadline
from logctl.common.advice import advising
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.input_clock import clock_s

_Poll = Callable[[Session], View]
_SESSIONS: Final = "contexts"
"""The key in the services of the caller's session, whose end thus closes the sessions of the contexts."""


class AllContexts:
    """The rounds of a read over all contexts. `new_poller` makes the read's function for one context."""

    def __init__(self, listing: Listing, new_poller: Callable[[], _Poll]) -> None:
        self._listing, self._new_poller = listing, new_poller
        self._readers: list[_ContextReader] = []

    def look(self, session: Session) -> View:
        """Read a round. The session gives the front end and the timeout; its cluster is not asked. Raises UsageError if
        the session names a cluster, if there is no context, or if every cluster gives the same usage error."""
        if not self._readers:
            self._open(session)
        self._read_all(session)
        for reader in self._readers:
            reader.show_messages()
        _raise_shared_usage_error([reader.result for reader in self._readers if reader.is_open])
        view = combined_view(self._listing, {reader.name: reader.result for reader in self._readers})
        if view.outcome != "ok" and not session.watched:
            for error in view.reported_errors.values():
                session.front_end.warn(error.message)
        return view

    def _open(self, session: Session) -> None:
        _refuse_named_cluster(session.target)
        if not (names := list(contexts.load().contexts)):
            raise UsageError("--all-contexts: there is no context", "save each cluster with `logctl context add`")
        sessions = session.services[_SESSIONS] = ExitStack()
        self._readers = [_ContextReader(name, self._new_poller(), session, sessions) for name in names]

    def _read_all(self, session: Session) -> None:
        threads = [
            threading.Thread(target=reader.read, args=(session,), name=reader.name, daemon=True, context=copy_context())
            for reader in self._readers
        ]
        try:
            for thread in threads:
                thread.start()
            for thread in threads:
                while thread.is_alive():
                    thread.join(LOOK_AGAIN_S)  # Windows does not interrupt a wait without a limit
        except BaseException:
            session.deadline.cancel()
            raise
        for reader in self._readers:
            if reader.bug is not None:
                raise reader.bug


class _ContextReader:
    """One context's session and poller. `result`: the view or the failure of the last round, or the failure to open the
    session. `bug`: an exception that the caller's thread must raise."""

    result: View | LogctlError

    def __init__(self, name: str, poll: _Poll, caller: Session, sessions: ExitStack) -> None:
        self.name, self._poll, self._front_end = name, poll, caller.front_end
        self.bug: BaseException | None = None
        self._messages: list[tuple[Callable[[str], None], str]] = []
        self._session: Session | None = None
        target, owner = mirror_side(name), threading.current_thread()

        def ask(purpose: str) -> str:
            # The shell remembers a secret by its purpose, which without the name is the same for all contexts.
            is_owner = threading.current_thread() is owner
            return (caller.front_end.ask if is_owner else refuse_to_ask)(f"{purpose} of context {name}")

        front_end = FrontEnd(ask, self._warn, note=lambda text: self._messages.append((caller.front_end.note, text)))
        try:
            with advising(target):
                settings = resolve_connection(target, ask, caller.timeout_s)
                self._session = sessions.enter_context(session_with(settings, target, caller.timeout_s, front_end))
        except LogctlError as error:
            self.result = error
        else:
            self._messages += ((caller.front_end.warn, sentence) for sentence in settings.warnings)

    @property
    def is_open(self) -> bool:
        return self._session is not None

    def read(self, caller: Session) -> None:
        """Read a round into `result`."""
        if self._session is None:
            return
        session = self._session._replace(
            deadline=Deadline(caller.timeout_s, clock_s, whole=caller.deadline),
            watched=caller.watched,
            on_terminal=caller.on_terminal,
            shows_details=caller.shows_details,
            has_chosen_timeout=caller.has_chosen_timeout,
        )
        try:
            with advising(session.target):
                view = self._poll(session)
                items = list(view.items)  # a generator may send requests and advise commands
                self.result = view._replace(items=items, extra={"cluster_id": session.cluster.cluster_id, **view.extra})
        except LogctlError as error:
            self.result = error
        except BaseException as bug:
            self.bug = bug
        if mismatch := session.other_cluster_warning():
            self._warn(mismatch)

    def show_messages(self) -> None:
        for show, text in dict.fromkeys(self._messages):
            show(text if text.startswith(f"context {self.name} ") else f"context {self.name}: {text}")
        self._messages.clear()

    def _warn(self, sentence: str) -> None:
        self._messages.append((self._front_end.warn, sentence))


def _refuse_named_cluster(target: ClusterTarget) -> None:
    """Raise UsageError for an option that names a cluster, or that would send one login to all clusters."""
    given = {
        "-C": target.context not in (None, os.environ.get(CONTEXT_VARIABLE)),
        "-b": target.bootstrap not in (None, os.environ.get(BOOTSTRAP_VARIABLE)),
        "--command-config": target.command_config,
        "-X": target.properties or target.secrets,
        **{f"--{name}": True for name in target.services},
    }
    if flag := next((flag for flag, value in given.items() if value), None):
        raise UsageError(
            f"--all-contexts cannot be combined with {flag}: each context has its own address and login",
            f"leave out {flag} to ask all clusters, or --all-contexts to ask one",
        )


def _raise_shared_usage_error(results: list[View | LogctlError]) -> None:
    """Raise the error that all results are: the arguments are wrong then, and not a cluster."""
    errors = [result for result in results if isinstance(result, UsageError)]
    if errors and len(errors) == len(results) and len({error.message for error in errors}) == 1:
        raise errors[0]
