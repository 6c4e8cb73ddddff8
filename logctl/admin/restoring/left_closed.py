"""Finds the topics that a stopped restore or deletion has left closed to producers, or incomplete."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.configs.closing_marker import Marker, marker_of
from logctl.admin.plugins import hooks
from logctl.admin.restoring.denials import temporary_rules, visible_rules
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.restoring.unfinished import RestoreEnds, RestoreEntry, unfinished_restores
from logctl.admin.topics.seals import closing_of
from logctl.client.admin.configs import topic_configs, topic_overrides
from logctl.client.deadline import Deadline
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.wire.access_control import AclPermission
from logctl.wire.closed_topics import MARKER_SETTING

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan

_SIGNS: Final = (
    MARKER_SETTING,
    "max.message.bytes",
    "message.timestamp.before.max.ms",
    "message.timestamp.difference.max.ms",
)


class ClosedTopic(NamedTuple):
    """`denied`: the principals of the topic's temporary ACLs. `plan`: the stopped plan, if the journal has it.
    `entry`: of an unfinished restore from a backup."""

    name: str
    configs: Mapping[str, str]
    marker: Marker | None = None
    denied: Sequence[str] = ()
    plan: JournalledPlan | None = None
    entry: RestoreEntry | None = None

    @property
    def purpose(self) -> str:
        return self.marker.purpose_text if self.marker else "restore"

    def refusals(self) -> Iterator[str]:
        """Yield a sentence for each way in which the topic refuses writes."""
        if self.marker:
            yield f"the topic is closed, and its producers get {self.marker.error_name}"
        if self.denied:
            yield "temporary ACLs deny writes to the topic"


def topics_left_closed(cluster: Cluster, topics: Mapping[str, Topic], deadline: Deadline) -> tuple[ClosedTopic, ...]:
    """Return the closed topics and the unfinished restores, unless their plan is running. Raises LogctlError."""
    if not (names := {topic.name for topic in _closed_topics(cluster, topics, deadline)}):
        return ()
    from logctl.admin.journal.cluster_plans import cluster_plans

    plans = cluster_plans(cluster)
    suspects = {name: topics[name] for name in names & topics.keys()}
    closed = _closed_topics(cluster, suspects, deadline)  # a plan may have ended meanwhile
    stopped = filter(None, (with_stopped_plan(topic, plans) for topic in closed if topic.name in names))
    return tuple(topic for topic in stopped if not _has_ended_elsewhere(topic, deadline))


def _has_ended_elsewhere(topic: ClosedTopic, deadline: Deadline) -> bool:
    """Return whether only an entry shows the restore, and the restore's store has a later end. Another machine's plan
    may be forged, so it never names the store."""
    entry, plan = topic.entry, topic.plan
    if entry is None or plan is None or plan.is_foreign or topic.configs or topic.denied:
        return False
    services = hooks(lambda plugin: plugin.restore_ends, RestoreEnds)
    return any(service.has_ended(plan.document, entry, deadline) for service in services)


def with_stopped_plan(topic: ClosedTopic, records: Sequence[JournalledPlan]) -> ClosedTopic | None:
    """Return the topic with its stopped plan, or None if one of these plans is at work on the topic."""
    plans = [record for record in records if _works_on(record, topic)]
    if any(record.running for record in plans):
        return None
    return topic._replace(plan=plans[-1] if plans and plans[-1].outcome != "done" else None)


def _closed_topics(cluster: Cluster, topics: Mapping[str, Topic], deadline: Deadline) -> Iterator[ClosedTopic]:
    """Yield those of the topics that have a marker, a seal or an unfinished restore, and all with temporary ACLs."""

    def overrides(names: Collection[str], settings: list[str] | None) -> dict[str, dict[str, str]]:
        entries, _ = topic_configs(cluster, names, deadline, settings)
        return {topic: topic_overrides(configs) for topic, configs in entries.items()}

    signs, denials = together(
        cluster, lambda: overrides(topics, list(_SIGNS)), lambda: visible_rules(cluster, deadline, AclPermission.DENY)
    )
    suspects = [name for name, own in signs.items() if marker_of(own) or has_interim_settings(own)]
    configs = {
        name: own for name, own in overrides(suspects, None).items() if marker_of(own) or has_interim_settings(own)
    }
    entries = unfinished_restores(cluster, deadline)
    denied: dict[str, list[str]] = {}
    for rule in temporary_rules(denials):
        denied.setdefault(rule.resource_name, []).append(rule.principal)
    for name in sorted({*configs, *denied, *entries}):
        marker = closing_of(cluster, topics[name]._replace(configs=configs[name])) if name in configs else None
        if marker and marker.purpose == "failover":
            continue  # the topic is meant to stay closed until a failback
        yield ClosedTopic(name, configs.get(name, {}), marker, denied.get(name, ()), entry=entries.get(name))


def _works_on(record: JournalledPlan, topic: ClosedTopic) -> bool:
    from logctl.admin.restoring.target import restored_resource

    steps = record.document["steps"]
    if topic.purpose != "restore" and any(
        step["action"] == "topic.delete" and step["arguments"].get("name") == topic.name for step in steps
    ):
        return True
    resources = {(resource["kind"], resource["name"]) for step in steps for resource in step["about"]}
    return topic.purpose != "deletion" and restored_resource(topic.name) in resources
