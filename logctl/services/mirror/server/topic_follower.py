"""The periodic task of a mirror's leading instance that makes topics, settings, ACLs and schemas follow the source."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from contextlib import suppress
from functools import cache
from typing import Final, NamedTuple

from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model import topic_stops
from logctl.services.mirror.model.acls import apply_acls, plan_acls
from logctl.services.mirror.model.control import ControlReader
from logctl.services.mirror.model.definition import MirrorDefinition, MirroredTopic
from logctl.services.mirror.model.instance_status import DENIED_EXTRA, MirrorProblem
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.model.source_starts import is_trim_reported
from logctl.services.mirror.model.topic_changes import apply_topics
from logctl.services.mirror.model.topic_plan import TopicsPlan
from logctl.services.mirror.model.topic_planner import plan_topics
from logctl.services.mirror.model.topic_settings import RETENTION_MS
from logctl.services.mirror.server.copy_retention import CopyRetention
from logctl.services.mirror.server.registry_watch import RegistryWatch

SchemaCopy = Callable[[MirrorDefinition, Collection[str], Deadline], Iterable[MirrorProblem]]
"""Copies the schemas for a definition and its source topics. The command line supplies it, because services may not
import `admin`."""
_FIRST_OFFSETS_S: Final = 2.0
_REPLANNING_S: Final = 5.0
"""How long topics are planned again after another client, such as a second instance, changed a target topic first."""


class FollowedTopics(NamedTuple):
    """`stops` and `partitions` (the source's counts) are by source topic. A stop concerns the partitions of its topic
    that `topics` does not cover."""

    topics: list[MirroredTopic]
    stops: dict[str, PartitionStop]
    partitions: dict[str, int]
    problems: list[MirrorProblem]


class TopicFollower:
    """Belongs to one thread, as do its two clusters. Any thread may read `schemas_checked_ms`, the start of the last
    copy of schemas that reached both registries, and `has_denied_extras`."""

    def __init__(
        self,
        source: Cluster,
        target: Cluster,
        name: str,
        copy_schemas: SchemaCopy | None = None,
        log: Callable[[str], None] = lambda message: None,
        warn: Callable[[str], None] = lambda message: None,
    ) -> None:
        self.schemas_checked_ms: int | None = None
        self.has_denied_extras = False
        self._log = log
        self._warn_once = cache(warn)
        self._source = source
        self._target = target
        self._control = ControlReader(target, name)
        self._copy_schemas = copy_schemas
        self._retention = CopyRetention(source, target, log)
        self._left_out: set[str] = set()
        self.registry = RegistryWatch(source)

    def follow(self, definition: MirrorDefinition, deadline: Deadline) -> FollowedTopics:
        """Raises the errors of a cluster that does not answer. Failures of ACLs and schemas are problems."""
        patience, backoff = deadline.at_most(min(_REPLANNING_S, deadline.left_s / 2)), Backoff()
        while True:
            plan = plan_topics(self._source, self._target, definition, deadline, self._control.read(deadline))
            if self._control.read(deadline).phase.is_failed_over:  # the failover has set the held-back settings
                return FollowedTopics([], {}, {}, [])
            acl_problems = self._follow_acls(plan, deadline) if definition.copies_acls else []
            self._read_source_firsts(plan, deadline)
            topics, stops = self._apply(plan, deadline)
            if not plan.is_outdated or patience.expired:
                break
            backoff.pause(patience)
        self._log_left_out(plan)
        problems = [MirrorProblem("topics", problem) for problem in plan.problems] + acl_problems
        problems += self._retention.apply(plan, deadline)
        if definition.copies_schemas and self._copy_schemas is not None:
            self.registry.watch()
            try:
                started_ms = now_ms()
                for problem in self._copy_schemas(definition, plan.partitions.keys(), deadline):
                    if problem.area == DENIED_EXTRA:
                        self.has_denied_extras = True
                        self._warn_once(f"{problem.problem}; a failover does not wait for this")
                    else:
                        problems.append(problem)
                self.schemas_checked_ms = started_ms
            except LogctlError as error:
                problems.append(MirrorProblem("schemas", error.message, error.hint))
        return FollowedTopics(topics, stops, plan.partitions, problems)

    def _read_source_firsts(self, plan: TopicsPlan, deadline: Deadline) -> None:
        """Add the first offsets that the source reports soon. From these, a failover finds trims without the source."""
        numbers = {name: range(topic.partitions) for name, topic in plan.topics.items() if is_trim_reported(name)}
        with suppress(LogctlError):
            firsts = edges(self._source, numbers, deadline.at_most(_FIRST_OFFSETS_S)).first
            for name in numbers:
                known = [first for first in firsts.of(name) if first is not None]
                if len(known) == len(numbers[name]):
                    plan.topics[name].source_firsts = tuple(known) if any(known) else ()

    def _apply(self, plan: TopicsPlan, deadline: Deadline) -> tuple[list[MirroredTopic], dict[str, PartitionStop]]:
        changes = {name: _changes(plan, name) for name in plan.topics}
        topics, stops = apply_topics(self._target, plan, deadline)
        for name in plan.topics.keys() - stops.keys():
            if changes[name]:
                self._log(f"Topic {plan.topics[name].target} on the target cluster: {'; '.join(changes[name])}")
        return topics, stops

    def _follow_acls(self, topics: TopicsPlan, deadline: Deadline) -> list[MirrorProblem]:
        """Copy the ACLs before any topic is created. After a failure, stop the topics that lack a restriction, or, if
        the ACLs cannot be read, the topics that have no copy yet."""
        copies = {name for name, stored in topics.stored.items() if stored.target_id is not None}
        exposed = {topic.target for name, topic in topics.topics.items() if topic.is_new or name not in copies}
        try:
            plan = plan_acls(self._source, self._target, topics, self._control.control, deadline)
            exposed = plan.exposed(topic.target for topic in topics.topics.values())
            apply_acls(self._target, plan, deadline)
        except LogctlError as error:
            for topic in [topic for topic in topics.topics.values() if topic.target in exposed]:
                topics.stop(topic.source, topic_stops.acls_missing(error, topic.target))
            return [MirrorProblem("acls", error.message, error.hint)]
        if plan.to_add or plan.to_delete:
            self._log(f"ACLs on the target cluster: {len(plan.to_add)} added, {len(plan.to_delete)} deleted")
        return plan.problems

    def _log_left_out(self, plan: TopicsPlan) -> None:
        """Each line is logged once."""
        lines = {f"Topic {name} is not mirrored: {reason}" for name, reason in plan.skipped.items()} | {
            f"Setting {setting} of topic {name} is not mirrored: {reason}"
            for name, topic in plan.topics.items()
            for setting, reason in topic.settings.left_out.items()
        }
        for name, topic in plan.topics.items():
            for setting, (copy, _) in topic.memory.own.items():
                lines.add(f"Topic {topic.target} on the target cluster keeps the operator's {setting}={copy}")
            for setting, (copy, source) in topic.memory.waiting.items() if topic.recreated is None else ():
                lines.add(
                    f"Topic {topic.target} on the target cluster keeps {setting}={copy}: the source's value {source} "
                    f"would delete copied records, and waits for `logctl mirror resume {name}`"
                )
        for warning in plan.warnings():
            self._warn_once(warning)
        for line in sorted(lines - self._left_out):
            self._log(line)
        self._left_out = lines


def _changes(plan: TopicsPlan, name: str) -> list[str]:
    topic = plan.topics[name]
    if topic.is_new:
        return [f"created with partitions={topic.partitions}, replication factor={topic.replication_factor}"]
    grown = [f"partitions raised to {topic.partitions}"] if topic.target_partitions < topic.partitions else []
    changes = {setting: f"{setting} changed to {value}" for setting, value in topic.settings.changes.items()}
    before = plan.stored[name].held_back.get(RETENTION_MS) if name in plan.stored else None
    if (held := topic.settings.held_back.get(RETENTION_MS)) not in (None, before) and not topic.has_other_records:
        changes[RETENTION_MS] = f"the mirror applies {RETENTION_MS}={held}"
    return [*grown, *changes.values()]
