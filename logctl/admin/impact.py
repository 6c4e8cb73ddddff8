"""What a plan destroys, for its preview: the size and the readers of each topic that it deletes or shortens.

These figures change all the time, so they are no part of the plan: plan files and the journal do not have them. A
figure that cannot be read is named as unknown, and never stops the change.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.changes.operation import Plan
from logctl.admin.groups.topic_readers import TopicReader, topic_readers
from logctl.admin.listings.units import size_text
from logctl.admin.retention_impact import remote_loss_impact, remote_only_text, retention_impact
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topics import TopicSelection
from logctl.admin.wording import counted, listed
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError

_TIMEOUT_S: Final = 3.0
_TOPICS_SHOWN: Final = 20
_READERS_SHOWN: Final = 5


def impact_of(plan: Plan, cluster: Cluster) -> tuple[str, ...]:
    topics = [str(step.arguments["name"]) for step in plan.steps if step.action == "topic.delete"]
    return (
        *(_deletions(cluster, topics) if topics else ()),
        *retention_impact(plan, cluster, Deadline(_TIMEOUT_S)),
        *remote_loss_impact(plan, cluster, Deadline(_TIMEOUT_S)),
    )


def _deletions(cluster: Cluster, topics: list[str]) -> tuple[str, ...]:
    """A line for each deleted topic; of very many topics, those with readers first."""
    sizes, (readers, without_readers) = _sizes(cluster, topics), _readers(cluster)
    topics.sort(key=lambda name: name not in readers)
    lines = [f"topic {name} {sizes[name]}; {readers.get(name, without_readers)}" for name in topics[:_TOPICS_SHOWN]]
    if rest := topics[_TOPICS_SHOWN:]:
        read_count = sum(name in readers for name in rest)
        unlisted = f"{counted(len(rest), 'topic')} not listed here"
        lines.append(f"the plan also deletes {unlisted}, {read_count:,} of them read by consumer groups")
    return tuple(lines)


def _sizes(cluster: Cluster, topics: Sequence[str]) -> dict[str, str]:
    try:
        found = topic_sizes(cluster, TopicSelection(tuple(topics), missing_ok=True), Deadline(_TIMEOUT_S))
        known = {topic.name: topic.leader_bytes for topic in found.topics if topic.leader_bytes is not None}
        failures = list(found.failures.values())
        tiered = {topic.name: topic.tier for topic in found.topics if topic.tier is not None}
    except LogctlError as error:
        known, failures, tiered = {}, [error], {}
    unknown = f"has an unknown size ({_why(failures)})"
    texts = {name: f"holds {size_text(known[name])}" if name in known else unknown for name in topics}
    for name, tier in tiered.items():
        texts[name] += f" on disk, and {remote_only_text(tier)} only in remote storage"
    return texts


def _readers(cluster: Cluster) -> tuple[dict[str, str], str]:
    """The text by topic, and the text for topics without readers."""
    try:
        by_topic, failures = topic_readers(cluster, Deadline(_TIMEOUT_S))
    except LogctlError as error:
        by_topic, failures = {}, {"": error}
    none = "no consumer group visible to you reads it"
    if failures:
        none = f"the groups that read it are unknown ({_why([*failures.values()])})"
    return {topic: _read_by(readers) for topic, readers in by_topic.items()}, none


def _read_by(readers: Sequence[TopicReader]) -> str:
    names = [f"{group} ({counted(members, 'member') if members else 'idle'})" for group, members in readers]
    return f"read by {listed(names, _READERS_SHOWN)}"


def _why(failures: Sequence[LogctlError]) -> str:
    return "you lack permission" if any(isinstance(error, AccessDenied) for error in failures) else "not reported"
