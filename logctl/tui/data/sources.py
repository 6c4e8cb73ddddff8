"""Sources that several views read. What only one view reads is defined with that view."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, TypeVar
from weakref import WeakKeyDictionary

from logctl.errors import LogctlError
from logctl.tui.data.collect import PolledSource, ReadItems

if TYPE_CHECKING:
    from logctl.admin.catalogue.read_registry import Poll
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.health import ClusterView
    from logctl.admin.topics.topics import FoundTopics
    from logctl.client.routing import Cluster

Kept = TypeVar("Kept")
_CHANGES_KEPT: Final = 200


def reasons(failures: Mapping[str, LogctlError]) -> dict[str, str]:
    """Why items are missing, as text."""
    return {name: error.message for name, error in failures.items()}


def poller(read: str, **arguments: Any) -> Poll:
    """The function that reads each round of a registered read: 'topic size'."""
    from logctl.admin.catalogue.read_registry import find_read

    return find_read(read).poller(arguments)


def read_rows(session: Session, read: str, **arguments: Any) -> ReadItems:
    """The rows of one round of a registered read."""
    view = poller(read, **arguments)(session)
    return ReadItems(list(view.items), reasons(view.errors))


def read_source(name: str, interval_s: float, read: str, **arguments: Any) -> PolledSource:
    """A source with the rows of a registered read. Recordings store the rows under `name`."""
    return PolledSource(name, interval_s, lambda session, visible: read_rows(session, read, **arguments))


def of_metadata(session: Session, name: str, make: Callable[[FoundTopics], ReadItems]) -> ReadItems:
    """Items that depend on the cluster's metadata alone: the same object until that changes. `name`: of the source;
    `make` is given all topics."""
    from logctl.admin.changes.snapshot import topics_of
    from logctl.admin.topics.topics import FoundTopics

    cluster = session.cluster
    metadata = cluster.refresh(session.deadline, None)
    if name not in cluster.derived:
        topics, failures = topics_of(cluster, metadata)
        made = make(FoundTopics([topic for _, topic in sorted(topics.items())], failures, metadata.cluster_id))
        cluster.derived[name] = made  # `make` may have learnt newer metadata, which has cleared these
    items: ReadItems = cluster.derived[name]
    return items


def _topics(session: Session, visible: Sequence[str]) -> ReadItems:
    """The same object until the metadata changes: the read makes its rows only when they are iterated."""
    view = poller("topic list")(session)
    derived, key = session.cluster.derived, "topics of the dashboard"
    if key not in derived:
        derived[key] = ReadItems(list(view.items), reasons(view.errors))
    items: ReadItems = derived[key]
    return items


_monitors: WeakKeyDictionary[Cluster, Poll] = WeakKeyDictionary()
"""Of each connection: whether a reassignment makes progress is seen by comparing two looks."""


def _health(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.nodes.health import faulty_topics, partition_counts

    view = _monitors.setdefault(session.cluster, poller("cluster health"))(session)
    [health] = view.items
    whole = {**health, "checks": []}
    findings = whole.pop("findings")
    whole |= partition_counts(view.observed)._asdict()
    whole["faulty_topics"] = {name: counts._asdict() for name, counts in faulty_topics(view.observed).items()}
    whole["moves"] = _moves(view.observed)
    return ReadItems([{"name": f"{one['check']} {one['subject']}", **one} for one in findings], facts=whole)


def _moves(view: ClusterView) -> list[dict[str, Any]]:
    return [
        {
            "name": f"{topic}:{number}",
            "topic": topic,
            "adding": list(move.adding),
            "removing": list(move.removing),
            "behind_records": move.behind_records,
        }
        for (topic, number), move in view.moves.items()
    ]


_by_cluster: dict[tuple[str, str], Any] = {}


def kept(session: Session, name: str, make: Callable[[], Kept]) -> Kept:
    """What compares looks is kept for its cluster under the name of its source, so that a source that is watched again
    goes on with it, whichever connection it has then."""
    cluster = session.cluster
    if cluster.cluster_id is None:
        cluster.refresh(session.deadline, ())
    key = name, cluster.cluster_id or ""
    if key not in _by_cluster:
        _by_cluster[key] = make()
    found: Kept = _by_cluster[key]
    return found


def _lag(session: Session, visible: Sequence[str]) -> ReadItems:
    view = kept(session, LAG.name, lambda: poller("group lag", summary=True))(session)
    return ReadItems(sorted(view.items, key=lambda group: group["name"]), reasons(view.errors))


def _produce_rate(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.records.produce_rate import ProduceMeter

    found = kept(session, PRODUCE_RATE.name, ProduceMeter).look(session.cluster, session.deadline)
    items = [{"name": topic, "records_per_s": round(rate, 2)} for topic, rate in found.by_topic.items()]
    facts = {"records_per_s": found.total, "trend": list(found.trend), "partial": found.partial}
    return ReadItems(items, facts=facts)


def _changes(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.changes.history import read_history
    from logctl.admin.changes.journal import Journal
    from logctl.admin.changes.listing import listed

    records = read_history(Journal()).records[-_CHANGES_KEPT:]
    return ReadItems([dict(listed(one)) for one in reversed(records)])


TOPICS: Final = PolledSource("topics", 2.0, _topics)
HEALTH: Final = PolledSource("health", 5.0, _health)
"""Findings of the health checks; verdict, counts, topics with faults and the moves under way are facts."""
LAG: Final = PolledSource("lag", 5.0, _lag)
"""Groups with their lag and verdict, without their partitions."""
PRODUCE_RATE: Final = PolledSource("produce rate", 2.0, _produce_rate)
"""Records a second by topic; those of the cluster and their trend are facts."""
CHANGES: Final = PolledSource("changes", 10.0, _changes)
"""The newest changes in the journal of this machine, the last first."""
