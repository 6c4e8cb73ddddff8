"""Finds a mirror on its target cluster, and opens a session with its source."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Final, NamedTuple

from logctl.admin.contexts.session import FrontEnd, Session, session_with
from logctl.admin.contexts.target import mirror_side, resolve_connection
from logctl.admin.listings.wording import join_names
from logctl.client.connection.cluster_identity import ExpectedCluster
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command, advising
from logctl.common.errors import AccessDenied, DeadlineExceeded, NotFound, Unreachable, UsageError
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorControl, read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import check_mirror_name, mirror_names
from logctl.services.mirror.model.state_topics import check_state_topics

_CONNECT_S: Final = 5.0


class FoundMirror(NamedTuple):
    name: str
    definition: MirrorDefinition
    control: MirrorControl


class UndefinedMirror(NotFound):
    """The mirror has state topics, but no definition."""

    def __init__(self, name: str) -> None:
        super().__init__(
            f"mirror {name} has no stored configuration: its first start is under way, or has failed",
            "start the mirror with `logctl mirror run`, or remove its state topics with "
            f"{Command(t'mirror delete {name}')}",
        )


def names_of_mirrors(cluster: Cluster, deadline: Deadline) -> list[str]:
    """The mirrors whose state is on this cluster."""
    return mirror_names(topic.name for topic in cluster.refresh(deadline, None).topics)


def read_mirror(cluster: Cluster, name: str, deadline: Deadline) -> FoundMirror:
    """Raises UndefinedMirror and MirrorStateLost."""
    control = read_control(cluster, name, deadline)
    check_state_topics(cluster, control, deadline)
    if control.definition is None:
        raise UndefinedMirror(name)
    return FoundMirror(name, control.definition, control)


def mirror_name(session: Session, name: str | None) -> str:
    """Return the name of an existing mirror; without `name`, that of the only mirror, or of the only one that has not
    failed over. Raises UsageError and OperationFailed."""
    if name is not None:
        check_mirror_name(name)
    names = names_of_mirrors(session.cluster, session.deadline)
    if not names:
        raise NotFound(
            "no mirror copies to this cluster" if name is None else f"mirror {name} does not exist on this cluster",
            "a mirror stores its state on its target cluster: name that cluster with --to",
        )
    if name is None and len(names) > 1:
        return _only_unfinished(session, names)
    if name is not None and name not in names:
        hint = f"choose one of these mirrors: {join_names(names, 10)}"
        raise NotFound(f"mirror {name} does not exist on this cluster", hint)
    return name or names[0]


def _only_unfinished(session: Session, names: list[str]) -> str:
    """Return the only mirror whose failover is not complete. An interrupted failover counts, so that repeating its
    command never fails another mirror over."""
    unfinished = [name for name in names if not _has_failed_over(session, name)]
    if len(unfinished) != 1:
        hint = "name one mirror"
        if 0 < len(unfinished) < len(names):
            hint += f"; these have not failed over: {join_names(unfinished, 10)}"
        message = f"no mirror was named, and this cluster is the target of several mirrors: {join_names(names, 10)}"
        raise UsageError(message, hint)
    session.front_end.note(f"using mirror {unfinished[0]}, the only one that has not failed over")
    return unfinished[0]


def _has_failed_over(session: Session, name: str) -> bool:
    try:
        return COMPLETE_KEY in read_control(session.cluster, name, session.deadline).records
    except AccessDenied:
        return False


def find_mirror(session: Session, name: str | None) -> FoundMirror:
    """Return the mirror that `mirror_name` chooses. Raises UsageError and OperationFailed."""
    return read_mirror(session.cluster, mirror_name(session, name), session.deadline)


class OtherSourceCluster(UsageError):
    """The cluster that answers is not the mirror's source."""


@contextmanager
def open_source(
    session: Session, definition: MirrorDefinition, source: str | None = None, connect_s: float | None = None
) -> Iterator[Session]:
    """A session with the mirror's source, under the deadline of `session`. `source`: the value of --from.
    `connect_s` limits the wait for the source's first response.

    Raises UsageError for an unknown context or another cluster, and the errors of a connection.
    """
    with _source_session(definition, source, session.timeout_s, session.front_end) as opened:
        deadline = session.deadline if connect_s is None else session.deadline.at_most(connect_s)
        try:
            _check_cluster_id(opened, definition, source, deadline)
        except OtherSourceCluster as error:
            error.hint = "name the mirror's source cluster with --from; this command cannot work without that cluster"
            raise
        yield opened._replace(deadline=session.deadline)


class _OpenSource(ExitStack):
    session: Session


def kept_source(session: Session, definition: MirrorDefinition, source: str | None) -> Session:
    """As `open_source`, for the actions of a plan and for repeated reads. The connections stay open until the target's
    session ends, so a password is asked for once."""
    key = f"mirror source {source or definition.source}"
    deadline = session.deadline
    if key not in session.services:
        opened, front_end = _OpenSource(), FrontEnd(session.ask, session.cluster.warn_operator)
        opened.session = opened.enter_context(_source_session(definition, source, deadline.timeout_s, front_end))
        session.services[key] = opened
    kept: Session = session.services[key].session
    _check_cluster_id(kept, definition, source, deadline)
    return kept.until(deadline)


def reachable_source(session: Session, mirror: FoundMirror, source: str | None) -> Cluster | None:
    """For reads: None, with a warning, if the source does not answer soon or this machine has no access to it."""
    patience = session.deadline.at_most(min(_CONNECT_S, session.deadline.left_s / 3))
    try:
        return kept_source(session.until(patience), mirror.definition, source).cluster
    except OtherSourceCluster as error:
        if source is not None:
            raise
        reason = error.message
    except (AccessDenied, UsageError) as error:
        if source is not None:
            raise
        reason = f"{error.message}; name a context for the source cluster with --from"
    except (DeadlineExceeded, Unreachable) as error:
        reason = error.message
    session.front_end.warn(f"the offsets and lag of mirror {mirror.name} come from its last status report: {reason}")
    return None


@contextmanager
def _source_session(
    definition: MirrorDefinition, source: str | None, timeout_s: float, front_end: FrontEnd
) -> Iterator[Session]:
    target = mirror_side(definition.source if source is None else source)
    try:
        with advising(target):
            found = resolve_connection(target, front_end.ask, timeout_s)
    except UsageError as error:
        if source:
            raise
        message = f"cannot connect to the source cluster of mirror {definition.name}: {error.message}"
        raise UsageError(message, "name the mirror's source cluster with --from") from None
    with session_with(found, target, timeout_s, front_end) as opened:
        yield opened


def _check_cluster_id(reading: Session, definition: MirrorDefinition, source: str | None, deadline: Deadline) -> None:
    with advising(reading.target):
        cluster_id = reading.cluster.refresh(deadline).cluster_id
    if cluster_id != definition.source_cluster_id:
        raise OtherSourceCluster(
            f"{source or definition.source} is cluster {cluster_id}, but the source of mirror {definition.name} is "
            f"cluster {definition.source_cluster_id}",
            "name the mirror's source cluster with --from; if that cluster no longer exists, use --source-lost",
        )
    reading.cluster.client.expected_cluster = ExpectedCluster("the mirror's source cluster", cluster_id)
