"""A session from the common flags: a cluster to connect to, and the time limit."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import cache, partial
from typing import Any, Final, NamedTuple

from logctl.admin.contexts.target import (
    ClusterTarget,
    ConnectionSettings,
    is_read_only_shell,
    refuse_to_ask,
    resolve_connection,
)
from logctl.client.connection.client import Client
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import advising
from logctl.common.files.input_clock import clock_s

__all__ = ["ClusterTarget", "FrontEnd", "Session", "open_session"]

_COLOURS: Final = {"red": 31, "green": 32, "yellow": 33, "blue": 34, "magenta": 35, "cyan": 36, "white": 37}


class FrontEnd(NamedTuple):
    """How a session reaches the operator. The default neither asks nor prints."""

    ask: Callable[[str], str] = refuse_to_ask
    warn: Callable[[str], None] = lambda sentence: None
    on_throttle: Callable[[Address, float], None] = lambda address, wait_s: None
    """Is called when a broker's quota demands a wait."""
    ask_new: Callable[[str], str] = refuse_to_ask
    """Asks for a password that is being chosen: it is typed twice."""
    waiting: Callable[[], AbstractContextManager[Callable[[str], None]]] = lambda: nullcontext(lambda sentence: None)
    """Is entered while something is waited for; the function is called again and again with what that is."""
    note: Callable[[str], None] = lambda message: None
    """Shows a remark beside a result."""
    progress: Callable[[], AbstractContextManager[Callable[[str], None]]] = lambda: nullcontext(lambda line: None)
    """Is entered during a long read; the function shows a line that the next line replaces."""


SILENT: Final = FrontEnd()


class ClusterGuard(NamedTuple):
    """What is required before a change (none, confirm, type-name or read-only), and the context that requires it."""

    level: str
    context: str | None
    colour: str | None


class Session(NamedTuple):
    """A cluster with its services, the deadline, and the timeout for later deadlines. Reads, observers and actions all
    get a session.

    `services`: the clients that were opened so far (services.py), by name; the end of the session closes them.
    `context`: the name of the context in force, None without one; `guard`: that context's own, while `cluster_guard`
    decides about changes; `expected_cluster_id`: the cluster it was made for. `target` has the flags,
    `connection_settings` the connection made from them. `watched`: the command repeats its listing (--watch).
    `on_terminal`: a person reads the listing, as a table. `shows_details`: the output has room for the optional details
    of a nested listing, which CSV and a table for scripts have not. `has_chosen_timeout`: the operator gave --timeout.
    """

    cluster: Cluster
    deadline: Deadline
    timeout_s: float
    services: dict[str, Any]
    context: str | None = None
    guard: str = "none"
    expected_cluster_id: str | None = None
    target: ClusterTarget = ClusterTarget()
    connection_settings: ConnectionSettings = ConnectionSettings(())
    front_end: FrontEnd = SILENT
    watched: bool = False
    on_terminal: bool = False
    shows_details: bool = True
    has_chosen_timeout: bool = False
    allowed: frozenset[str] = frozenset()
    """The kinds of harm that the operator has allowed for the running change or playbook."""

    def ask(self, purpose: str) -> str:
        """What the operator types without it being shown. Raises UsageError where nothing can be asked."""
        return self.front_end.ask(purpose)

    @contextmanager
    def elsewhere(self, target: ClusterTarget) -> Iterator[Session]:
        """Open a session with another cluster for the time that is left, and advise commands for that cluster."""
        with advising(target), open_session(target, self.deadline.left_s, self.front_end) as other:
            yield other

    def cluster_guard(self, cluster_id: str | None = None) -> ClusterGuard:
        """Return the highest guard that applies to the cluster, without a request. Raises UsageError for a broken
        contexts file."""
        from logctl.admin.contexts.contexts import GUARDS
        from logctl.admin.contexts.protection import guarding_context

        other = guarding_context(self.target, self.connection_settings, cluster_id)
        if other is not None and GUARDS.index(other.guard) > GUARDS.index(self.guard):
            return ClusterGuard(other.guard, other.name, other.colour)
        own = self.connection_settings.context
        return ClusterGuard(self.guard, self.context, own.colour if own is not None else None)

    @property
    def label(self) -> str:
        """The name of the guard's context for a prompt on stderr, in its colour on a terminal that may be coloured;
        empty without a context. Control characters are the colour's alone: names of contexts cannot hold any."""
        _, name, colour = self.cluster_guard()
        if name is None or colour is None or not sys.stderr.isatty() or os.environ.get("NO_COLOR"):
            return name or ""
        return f"\x1b[1;{_COLOURS[colour]}m{name}\x1b[0m"

    def other_cluster_warning(self) -> str:
        """Return a sentence if the cluster is not the one that the context was made for, and otherwise ''."""
        expected, met = self.expected_cluster_id, self.cluster.cluster_id
        if not (expected and met) or met == expected:
            return ""
        return f"context {self.context} expects cluster {expected}, but is connected to cluster {met}"

    def close_services(self) -> None:
        """Close the clients of services. The next use looks for each service again."""
        while self.services:
            self.services.popitem()[1].close()

    def overriding(self, reason: str | None) -> Session:
        """Return the same session with a reason to override the site's rules, or with none. Raises UsageError."""
        return self._replace(target=self.target.overriding(reason))

    def until(self, deadline: Deadline) -> Session:
        """Return the same session with another deadline."""
        return self._replace(deadline=deadline)

    def renewed(self) -> Session:
        """The same, with all the time there was at first."""
        return self._replace(deadline=Deadline(self.timeout_s, clock_s))


def open_session(
    target: ClusterTarget, timeout_s: float, front_end: FrontEnd = SILENT
) -> AbstractContextManager[Session]:
    """A session with the cluster that the target names. Raises as `resolve_connection`.

    At its end, a cluster that is not the one its context was made for is warned about: changes refuse it themselves.
    """
    found = resolve_connection(target, front_end.ask, timeout_s)
    for sentence in found.warnings:
        front_end.warn(sentence)
    return session_with(found, target, timeout_s, front_end)


def _forbids_changes(target: ClusterTarget, found: ConnectionSettings) -> bool:
    from logctl.admin.contexts.protection import is_read_only

    return is_read_only_shell() or is_read_only(target, found)


@contextmanager
def session_with(
    found: ConnectionSettings,
    target: ClusterTarget,
    timeout_s: float,
    front_end: FrontEnd = SILENT,
    open_client: Client | None = None,
) -> Iterator[Session]:
    """As `open_session`, for a target that was looked up before: its passwords are not asked for again.
    `open_client`: a client of these settings, which is used and left open."""
    context = found.context
    with nullcontext(open_client) if open_client else found.client() as client:
        client.on_throttle = front_end.on_throttle
        cluster, deadline = Cluster(client), Deadline(timeout_s, clock_s)
        cluster.warn_operator = cache(front_end.warn)  # each warning once
        found = found._replace(session_cluster=cluster)
        cluster.forbids_changes = partial(_forbids_changes, target, found)
        cluster.progress = front_end.progress
        session = Session(
            cluster, deadline, timeout_s, {}, target=target, connection_settings=found, front_end=front_end
        )
        if context is not None:
            session = session._replace(
                context=context.name, guard=context.guard, expected_cluster_id=context.cluster_id
            )
        try:
            yield session
        finally:
            session.close_services()
    if mismatch := session.other_cluster_warning():
        front_end.warn(mismatch)
