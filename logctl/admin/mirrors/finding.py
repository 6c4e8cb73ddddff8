"""Finds a mirror on its target cluster, and opens a session with its source."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.contexts.session import Session, session_with
from logctl.admin.contexts.target import approach, named_cluster
from logctl.admin.wording import listed
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.errors import OperationFailed, UsageError
from logctl.mirror.definition import MirrorDefinition
from logctl.mirror.names import check_mirror_name, mirror_names

if TYPE_CHECKING:
    from logctl.mirror.control import MirrorControl


class FoundMirror(NamedTuple):
    name: str
    definition: MirrorDefinition
    control: MirrorControl


def names_of_mirrors(cluster: Cluster, deadline: Deadline) -> list[str]:
    """The mirrors whose state is on this cluster."""
    return mirror_names(topic.name for topic in cluster.refresh(deadline, None).topics)


def read_mirror(cluster: Cluster, name: str, deadline: Deadline) -> FoundMirror:
    """Raises OperationFailed if the mirror has state topics but no definition."""
    from logctl.mirror.control import read_control

    control = read_control(cluster, name, deadline)
    if control.definition is None:
        raise OperationFailed(
            f"mirror {name} has no definition",
            f"start the mirror with `logctl mirror run`, or remove its topics with `logctl mirror delete {name}`",
        )
    return FoundMirror(name, control.definition, control)


def mirror_name(session: Session, name: str | None) -> str:
    """The name of an existing mirror; without `name`, that of the only mirror. Raises UsageError, OperationFailed."""
    if name is not None:
        check_mirror_name(name)
    names = names_of_mirrors(session.cluster, session.deadline)
    if not names:
        raise OperationFailed(
            "no mirror copies to this cluster" if name is None else f"mirror {name} does not exist on this cluster",
            "a mirror's state is on its target: name that cluster with --to",
        )
    if name is None and len(names) > 1:
        raise UsageError(f"several mirrors copy to this cluster: {listed(names, 10)}", "name one mirror")
    if name is not None and name not in names:
        raise OperationFailed(f"mirror {name} does not exist on this cluster", f"choose from: {listed(names, 10)}")
    return name or names[0]


def find_mirror(session: Session, name: str | None) -> FoundMirror:
    """The named mirror of the session's cluster, or its only mirror. Raises UsageError and OperationFailed."""
    return read_mirror(session.cluster, mirror_name(session, name), session.deadline)


@contextmanager
def open_source(
    session: Session, definition: MirrorDefinition, source: str | None = None, connect_s: float | None = None
) -> Iterator[Session]:
    """A session with the mirror's source, under the deadline of `session`. `source`: the value of --from.
    `connect_s` limits the wait for the source's first response.

    Raises UsageError for an unknown context or another cluster, and the errors of a connection.
    """
    word = source or definition.source
    target = named_cluster(word)
    try:
        found = approach(target, session.front_end.ask)
    except UsageError as error:
        if source:
            raise
        message = f"cannot open the source of mirror {definition.name}: {error.message}"
        raise UsageError(message, "name the source with --from") from None
    with session_with(found, target, session.timeout_s, session.front_end) as opened:
        deadline = session.deadline if connect_s is None else session.deadline.at_most(connect_s)
        cluster_id = opened.cluster.refresh(deadline).cluster_id
        if cluster_id != definition.source_cluster_id:
            raise UsageError(
                f"{word} is cluster {cluster_id}, but the source of mirror {definition.name} is cluster "
                f"{definition.source_cluster_id}",
                "name the source with --from",
            )
        yield opened._replace(deadline=session.deadline)
