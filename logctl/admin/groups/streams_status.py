"""Why a streams group gets no tasks, and which of its members run an old topology.

A coordinator sends these statuses to members only. They are worked out here from the described topology and the topics
that exist. The description lacks the copartition groups, so unequal source topics are only a likely reason.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final, Literal, NamedTuple

from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.group_kinds import STREAMS, Group
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.wire import errors

NOT_READY: Final = "NotReady"
StatusCode = Literal[
    "missing-source-topics", "incorrectly-partitioned-topics", "missing-internal-topics", "stale-topology"
]
_REMEDIES: Final[Mapping[StatusCode, str]] = {
    "missing-source-topics": "create the source topics, or correct their names in the application",
    "incorrectly-partitioned-topics": "give joined topics the same number of partitions; for an internal topic, stop "
    "the application and run {reset}",
    "missing-internal-topics": "the application's log has the broker's reason, such as a missing `create` permission, "
    "a replication.factor above the number of brokers, or an invalid topic.* setting",
    "stale-topology": "upgrade or stop these instances",
}


class TopologyStatus(NamedTuple):
    """A fault of a streams group's topics or topology. `advice`: the remedy, where that depends on the group."""

    code: StatusCode
    detail: str
    topics: tuple[str, ...] = ()
    advice: str = ""

    @property
    def remedy(self) -> str:
        return self.advice or _REMEDIES[self.code].format(reset=Command("stream reset"))


def topology_change_advice(group: str) -> str:
    """Return how a streams group comes to accept another topology."""
    separator = ["--"] if group.startswith("-") else []

    def command(verb: str, *names: str) -> Command:
        return Command(t"group {verb} {separator} {list(names)}")

    copy = f"{group}-offsets"
    return (
        f"changed topics or topic settings are refused until you stop the application and run "
        f"{command('delete', group)}; if the group has offsets, keep them with {command('clone-offsets', group, copy)} "
        f"before and {command('clone-offsets', copy, group)} after"
    )


def is_unready(group: Group) -> bool:
    return group.kind == STREAMS and group.state == NOT_READY


def topology_topics(group: Group) -> set[str]:
    """Return the source, repartition and changelog topics of a streams group."""
    return {name for part in group.subtopologies for name in (*part.source_topics, *_internal(part))}


def input_topics(group: Group) -> set[str]:
    """Return the source and repartition topics of a streams group."""
    return {name for part in group.subtopologies for name in _inputs(part)}


def repartition_topics(group: Group) -> set[str]:
    return {topic.name for part in group.subtopologies for topic in part.repartition_source_topics}


def read_statuses(
    cluster: Cluster, groups: Mapping[str, Group], deadline: Deadline
) -> dict[str, tuple[TopologyStatus, ...]]:
    """Return the statuses of the groups that have any. Costs one request if a group is not ready, and else none; a
    second lists all topics if the name of a missing internal topic could collide."""
    names = {topic for group in groups.values() if is_unready(group) for topic in topology_topics(group)}
    counts = {
        topic.name: len(topic.partitions)
        for topic in (cluster.refresh(deadline, sorted(names)).topics if names else ())
        if topic.partitions or topic.error_code in (errors.UNKNOWN_TOPIC_OR_PARTITION, errors.INVALID_TOPIC_EXCEPTION)
    }
    statuses = {name: statuses_of(group, counts) for name, group in groups.items() if group.kind == STREAMS}
    if any("_" in _metric_name(topic) for of_group in statuses.values() for topic in _uncreated(of_group)):
        existing = {_metric_name(topic.name): topic.name for topic in cluster.refresh(deadline, None).topics}
        statuses = {
            name: tuple(_with_collision(status, existing) for status in of_group) for name, of_group in statuses.items()
        }
    return {name: of_group for name, of_group in statuses.items() if of_group}


def _metric_name(topic: str) -> str:
    return topic.replace(".", "_")


def _uncreated(statuses: Iterable[TopologyStatus]) -> list[str]:
    return [topic for status in statuses if status.code == "missing-internal-topics" for topic in status.topics]


def _with_collision(status: TopologyStatus, existing: Mapping[str, str]) -> TopologyStatus:
    """Name the topic that keeps an internal topic from being created. `existing`: the topics by their metric names."""
    for topic in _uncreated([status]):
        if (twin := existing.get(_metric_name(topic), topic)) != topic:
            return status._replace(
                detail=f"{status.detail}; {topic} collides with topic {twin}",
                advice="topic names must differ in more than '.' and '_': choose another application.id",
            )
    return status


def statuses_of(group: Group, counts: Mapping[str, int]) -> tuple[TopologyStatus, ...]:
    """Return the statuses, the first to put right first. `counts`: the partitions of each topic, 0 for a topic that
    does not exist; a topic of which that is unknown has no entry."""
    statuses = list(_topic_statuses(group, counts)) if is_unready(group) else []
    if stale := [member for member in group.members if member.entry.topology_epoch < group.topology_epoch]:
        clients = join_names(sorted({member.sentence for member in stale}))
        statuses.append(TopologyStatus("stale-topology", f"an older topology runs in {clients}"))
    return tuple(statuses)


def _topic_statuses(group: Group, counts: Mapping[str, int]) -> Iterator[TopologyStatus]:
    parts = group.subtopologies
    if absent := sorted({topic for part in parts for topic in part.source_topics if counts.get(topic) == 0}):
        yield _missing(group, "missing-source-topics", "source", absent)
        return
    if wrong := dict(mismatch for part in parts for mismatch in _mismatches(part, counts)):
        details = (
            f"{topic} has {counted(counts[topic], 'partition')} instead of {needed}" for topic, needed in wrong.items()
        )
        yield TopologyStatus("incorrectly-partitioned-topics", f"internal topic {join_names(details)}", tuple(wrong))
        return
    for part in parts:
        sources = {topic: counts[topic] for topic in _inputs(part) if counts.get(topic)}
        if len(set(sources.values())) > 1:
            detail = join_names(f"{topic} has {count}" for topic, count in sources.items())
            detail = f"topics that may be joined differ in their number of partitions: {detail}"
            yield TopologyStatus("incorrectly-partitioned-topics", detail, tuple(sources))
    if absent := sorted({topic for part in parts for topic in _internal(part) if counts.get(topic) == 0}):
        yield _missing(group, "missing-internal-topics", "internal", absent)


def _missing(group: Group, code: StatusCode, role: str, topics: list[str]) -> TopologyStatus:
    advice = f"{_REMEDIES[code]}; {topology_change_advice(group.name)}"
    return TopologyStatus(code, f"missing {role} topics: {join_names(topics)}", tuple(topics), advice)


def _mismatches(part: Any, counts: Mapping[str, int]) -> Iterator[tuple[str, int]]:
    """Yield the internal topics that exist with a wrong number of partitions, with the right number. A changelog needs
    a partition for each task."""
    inputs = [counts.get(topic, 0) for topic in _inputs(part)]
    tasks = max(inputs) if inputs and all(inputs) else 0
    needed = {topic.name: topic.partitions for topic in part.repartition_source_topics}
    needed |= {topic.name: topic.partitions or tasks for topic in part.state_changelog_topics}
    return ((topic, count) for topic, count in needed.items() if count and counts.get(topic, 0) not in (0, count))


def _inputs(part: Any) -> list[str]:
    return [*part.source_topics, *(topic.name for topic in part.repartition_source_topics)]


def _internal(part: Any) -> list[str]:
    return [topic.name for topic in (*part.repartition_source_topics, *part.state_changelog_topics)]
