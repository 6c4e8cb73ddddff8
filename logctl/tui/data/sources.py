"""Sources that several views read. What only one view reads is defined with that view."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import lru_cache, partial
from heapq import nlargest
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import Cancelled, LogctlError
from logctl.tui.data.broker_figures import broker_figures, rate_facts
from logctl.tui.data.collect import Item, PolledSource, ReadItems

if TYPE_CHECKING:
    from logctl.admin.catalogue.read_registry import Poll
    from logctl.admin.contexts.session import Session
    from logctl.admin.health.causes.incident_log import IncidentLog
    from logctl.admin.health.causes.shared_samples import SharedSampler
    from logctl.admin.nodes.cluster_view import ClusterView
    from logctl.admin.topics.byte_rates import ByteRates
    from logctl.admin.topics.topics import FoundTopics
    from logctl.client.connection.link import Address

_MANY_PARTITIONS: Final = 1000
_LARGE_TIMEOUT_FACTOR: Final = 3
_CHANGES_KEPT: Final = 200
_UNMEASURED_KEPT: Final = 30
_PARTITIONS_KEPT: Final = 12


def reasons(failures: Mapping[str, LogctlError]) -> dict[str, str]:
    """Why items are missing, as text."""
    return {name: error.message for name, error in failures.items()}


def all_items(value: ReadItems) -> object:
    """Return the state of a source that is idle while its items stay equal."""
    return value.items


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


_last_seen: dict[tuple[str | Address, ...], tuple[ClusterView, IncidentLog]] = {}
"""By route and bootstrap addresses: a cluster that does not answer has no id."""


def _way_to(session: Session) -> tuple[str | Address, ...]:
    return session.connection_settings.route_options, *session.cluster.client.bootstrap


def topic_names(session: Session) -> Collection[str]:
    """Return the topics that the last health check saw. The cluster is asked only before the first check."""
    if seen := _last_seen.get(_way_to(session)):
        return seen[0].topics
    return {topic.name for topic in session.cluster.refresh(session.deadline, None).topics}


def _diagnose_silence(session: Session, error: LogctlError) -> Item:
    from logctl.admin.health.causes.unreachable import unreachable_cause

    addresses = session.cluster.client.bootstrap
    view, incidents = _last_seen.get(_way_to(session), (None, None))
    cause = unreachable_cause(error, addresses, view, is_routed=bool(session.connection_settings.route_options))
    if incidents is not None and not isinstance(error, Cancelled):
        incidents.add_silence(cause, int(time.time() * 1000))
    return cause


def _with_time_for_groups(session: Session) -> Session:
    """Return the session with the time to read all groups, unless the cluster is known to be small."""
    seen = _last_seen.get(_way_to(session))
    if seen and sum(len(topic.partitions) for topic in seen[0].topics.values()) < _MANY_PARTITIONS:
        return session
    return session.until(session.deadline.at_least(_LARGE_TIMEOUT_FACTOR * session.timeout_s))


def _sampler(session: Session) -> SharedSampler:
    from logctl.admin.health.causes.shared_samples import SharedSampler

    return kept(session, "samples of groups", SharedSampler)


def _health(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.health.causes.incident_log import IncidentLog
    from logctl.admin.nodes.cluster_view import faulty_topics, partition_counts
    from logctl.admin.topics.service_topics import is_service_state
    from logctl.tui.data.health_feed import HealthFeed

    feed = kept(session, HEALTH.name, lambda: HealthFeed(_sampler(session)))
    health, evidence = feed.read(_with_time_for_groups(session))
    session.deadline.renew()
    view, incidents = evidence.view, kept(session, "incidents", IncidentLog)
    _last_seen[_way_to(session)] = view, incidents
    whole = {**health, "checks": []}
    findings = whole.pop("findings")
    whole |= partition_counts(view)._asdict()
    whole["incidents"] = incidents.add(evidence, health["causes"], session.cluster)
    whole["faulty_topics"] = {name: counts._asdict() for name, counts in faulty_topics(view).items()}
    whole["moves"] = [] if view.are_moves_denied else _moves(view)
    if (progress := view.move_progress) and progress.total_bytes:
        whole["moved_bytes"] = [progress.copied_bytes, progress.total_bytes]
    whole["listed_topics"] = sum(not (topic.internal or is_service_state(name)) for name, topic in view.topics.items())
    bytes_in, bytes_out = _byte_rates(session, view)
    whole |= rate_facts("in", bytes_in, view) | rate_facts("out", bytes_out, view)
    whole["broker_figures"] = broker_figures(view, kept(session, "broker addresses", dict), bytes_in, bytes_out)
    return ReadItems([{"name": f"{one['check']} {one['subject']}", **one} for one in findings], facts=whole)


def _byte_rates(session: Session, view: ClusterView) -> tuple[ByteRates, ByteRates]:
    """Return the bytes in and out. The first verdict does not wait for the metrics."""
    from logctl.admin.topics.byte_rates import ByteRates, LogSample, WriteMeter, local_starts

    read_starts = partial(local_starts, session.cluster, session.deadline, view.has_remote_storage)
    bytes_in = kept(session, "bytes in", WriteMeter).add(
        LogSample(view.topics, view.log_dirs, view.taken_s), read_starts
    )
    if not bytes_in.by_broker:
        return bytes_in, ByteRates({}, {})
    from logctl.admin.nodes.bytes_out import ReadMeter

    return bytes_in, kept(session, "bytes out", ReadMeter).look(session.cluster, view, session.deadline)


def _moves(view: ClusterView) -> list[dict[str, Any]]:
    return [
        {
            "name": f"{topic}:{number}",
            "topic": topic,
            "adding": list(move.adding),
            "removing": list(move.removing),
        }
        for (topic, number), move in view.moves.items()
    ]


_by_cluster: dict[tuple[str, str], Any] = {}


def cluster_id_of(session: Session) -> str | None:
    if session.cluster.cluster_id is None:
        session.cluster.refresh(session.deadline, ())
    return session.cluster.cluster_id


def kept[Kept](session: Session, name: str, make: Callable[[], Kept]) -> Kept:
    """What compares looks is kept for its cluster under the name of its source, so that a source that is watched again
    goes on with it, whichever connection it has then."""
    key = name, cluster_id_of(session) or ""
    if key not in _by_cluster:
        _by_cluster.setdefault(key, make())  # another thread may have been quicker
    found: Kept = _by_cluster[key]
    return found


def _lag(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.tui.data.lag_feed import LagFeed

    return kept(session, LAG.name, lambda: LagFeed(_sampler(session))).read(_with_time_for_groups(session))


def _lag_state(value: ReadItems) -> object:
    """Return the groups without their ages, which grow in an idle cluster too. A stall must be timed, so a running
    group with lag is never idle."""
    if any(group["member_count"] and group["total_lag"] for group in value.items):
        return None
    return [
        (group["name"], group["state"], group["total_lag"], [row["committed"] for row in group["partitions"]])
        for group in value.items
    ]


def _produce_rate(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.records.produce_rate import ProduceMeter

    meter = kept(session, PRODUCE_RATE.name, ProduceMeter)
    found = meter.look(session.cluster, session.deadline)
    items = [{"name": topic, "records_per_s": round(rate, 2)} for topic, rate in found.by_topic.items()]
    leaders = [_leader_writes(broker, rates) for broker, rates in meter.by_leader(session.cluster).items()]
    facts: dict[str, object] = {"records_per_s": found.total, "partial": found.partial, "leaders": leaders}
    if found.total is None:  # a rate needs a second read, but the overview can name some topics already
        topics = {topic for topic, _ in session.cluster.leaders if not topic.startswith("_")}
        facts["unmeasured_topics"] = sorted(topics)[:_UNMEASURED_KEPT]
    return ReadItems(items, facts=facts)


def _leader_writes(broker: int, rates: Mapping[tuple[str, int], float]) -> Item:
    busiest = nlargest(_PARTITIONS_KEPT, rates, key=rates.__getitem__)
    return {
        "name": f"node-{broker}",
        "records_per_s": round(sum(rates.values()), 2),
        "written": len(rates),
        "busiest": [[f"{topic}:{number}", round(rates[topic, number], 2)] for topic, number in busiest],
    }


def _produce_state(value: ReadItems) -> object:
    return value.items if value.facts["records_per_s"] == 0 else None


def all_changes(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.tui.data.journal_feed import read_changes

    return read_changes(session.cluster, cluster_id_of(session))


def _changes(session: Session, visible: Sequence[str]) -> ReadItems:
    return _newest_changes(all_changes(session, visible))


@lru_cache(maxsize=1)
def _newest_changes(changes: ReadItems) -> ReadItems:
    """Return the same object for the same journal, which repaints nothing."""
    return ReadItems(changes.items[:_CHANGES_KEPT], facts=changes.facts)


TOPICS: Final = PolledSource("topics", 2.0, _topics, state=all_items)
HEALTH: Final = PolledSource("health", 5.0, _health, diagnose=_diagnose_silence, beat_s=5.0)
"""Findings of the health checks; verdict, counts, incidents, faulty topics, moves and byte rates are facts."""
LAG: Final = PolledSource("lag", 5.0, _lag, state=_lag_state, beat_s=HEALTH.beat_s, cpu_factor=15)
"""Groups with their lag and verdict, each with its worst partitions."""
PRODUCE_RATE: Final = PolledSource("produce rate", 2.0, _produce_rate, state=_produce_state, partial_interval_s=5.0)
"""Records a second by topic; the rates of the cluster and of its leaders are facts."""
CHANGES: Final = PolledSource("changes", 10.0, _changes)
"""The newest changes of the shown cluster, the last first. Whether they include the team's is a fact."""
