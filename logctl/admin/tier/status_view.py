"""`tier status`: the chosen topics as a listing, and a warning with the remedy for each failing task."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import iso_time
from logctl.admin.listings.wording import counted
from logctl.admin.tier.listing import (
    PARTITION_COLUMNS,
    TIERS,
    error_text,
    listed_broker,
    listed_partition,
    listed_topic,
)
from logctl.admin.topics.tier_status import TierProblem, tier_status
from logctl.admin.topics.topics import TopicSelection, list_topics
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed

_WARNINGS_SHOWN: Final = 10


def status_view(session: Session, topics: Sequence[str], *, partitions: bool) -> View:
    """Raises OperationFailed if none of the named topics exists, or none is tiered."""
    cluster, deadline, selection = session.cluster, session.deadline, TopicSelection(tuple(topics))
    chosen = list_topics(cluster, selection, deadline) if topics else None
    status = tier_status(cluster, None if chosen is None else [topic.name for topic in chosen.topics], deadline)
    failures = {**(chosen.failures if chosen else {}), **status.failures}
    for name in selection.exact():
        if name not in status.topics and name not in failures:
            hint = f"run {Command(t'tier enable {name}')} to keep its older records in remote storage"
            failures[name] = OperationFailed(f"topic {name} does not use tiered storage", hint)
    if not status.topics and (named := [name for name in selection.exact() if name in failures]):
        raise failures[named[0]]
    tiered = status.topics.values()
    problems = [problem for broker in status.brokers for problem in broker.problems]
    problems += [problem for topic in tiered for problem in topic.problems]
    for sentence in _warnings(problems):
        session.front_end.warn(sentence)
    if partitions:
        items = [listed_partition(topic, partition) for topic in tiered for partition in topic.partitions]
    else:
        items = [listed_topic(topic) for topic in tiered]
    brokers = [listed_broker(broker) for broker in status.brokers]
    view = TIERS.view(items, failures, cluster_id=cluster.cluster_id, brokers=brokers)
    return view._replace(
        columns=PARTITION_COLUMNS if partitions else view.columns,
        outcome="failed" if problems else "ok",
        empty="no matching topic uses tiered storage" if topics else "no topic uses tiered storage",
    )


def _warnings(problems: Sequence[TierProblem]) -> Iterator[str]:
    """A store that is away fails every partition alike, so one partition stands for a broker's task and remedy."""
    alike: dict[tuple[int, str, str], list[TierProblem]] = {}
    for problem in problems:
        alike.setdefault((problem.broker, problem.task, problem.hint), []).append(problem)
    for first, *others in list(alike.values())[:_WARNINGS_SHOWN]:
        where = "" if first.place is None else f" of {first.place[0]}:{first.place[1]}"
        more = f" and {counted(len(others), 'more partition')}" if others and where else ""
        since = "" if first.since_ms is None else f" since {iso_time(first.since_ms)}"
        error = error_text(first.message, first.hint)
        yield f"broker {first.broker}: the tiered storage {first.task} task{where}{more} fails{since}: {error}"
    if len(alike) > _WARNINGS_SHOWN:
        yield f"{counted(len(alike) - _WARNINGS_SHOWN, 'tiered storage error')} not shown; `-o json` lists all errors"
