"""Moves the offsets of groups from a mirror's source to its target.

Theory of operation
-------------------
The mirror replaces only offsets that it has written. It stores each offset in the control topic before the commit, and
reads the target's offsets before the control topic, so every offset of its own that it sees is on record. A coordinator
refuses a commit from outside a group that has members, so an active group is not moved even if it has joined since it
was looked at.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from logctl.client.admin.group_kinds import SHARE, STREAMS
from logctl.client.admin.group_states import listed_groups
from logctl.client.admin.offsets import Failures, OffsetAndMetadata, OffsetsByGroup, commit_offsets, fetch_offsets
from logctl.client.admin.share_positions import group_obstacles, read_offsets, read_share_positions, share_names
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed
from logctl.services.mirror.model.control import ControlReader, ControlWriter, MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_denials import explain_denials
from logctl.services.mirror.model.group_records import (
    GroupPartition,
    GroupRecord,
    changed_entries,
    group_records,
    last_read_entry,
    last_read_ms,
)
from logctl.services.mirror.model.group_rules import (
    GroupTranslation,
    GroupVerdict,
    is_followed,
    next_record,
    original_topic,
    share_groups_of,
    target_topic,
)
from logctl.services.mirror.model.group_settings import (
    group_settings_entries,
    groups_without_offsets,
    read_group_settings,
)
from logctl.services.mirror.model.group_translator import GroupTranslator
from logctl.services.mirror.model.mirror_maker_records import MirrorMakerTopics
from logctl.services.mirror.model.service_selection import stored_names, withheld_topics
from logctl.services.mirror.model.source_history import SourceHistory


class GroupsPlan(NamedTuple):
    """`translations`: sorted by group and partition. `failures`: why groups may be missing. `read_ms`: when all groups
    of the source were read; None if that was not done. `gone`: the stored offsets that the source no longer has, and
    whether the target still has their translation. `unstarted`: the partitions that a share group subscribes to, but
    has not fetched from."""

    translations: list[GroupTranslation]
    failures: Failures
    read_ms: int | None = None
    gone: tuple[tuple[GroupPartition, bool], ...] = ()
    unstarted: tuple[GroupTranslation, ...] = ()


class GroupActiveOnTarget(OperationFailed):
    """A group has joined or committed on the target since the plan was made."""


def plan_groups(
    source: Cluster | None, target: Cluster, definition: MirrorDefinition, deadline: Deadline, *, settled: bool = False
) -> GroupsPlan:
    """Reads only. Without a source, the offsets are those that the mirror has read last. `settled` as for
    `read_positions`."""
    return GroupSync(source, target, definition).plan(deadline, settled=settled)


def commit_groups(target: Cluster, definition: MirrorDefinition, plan: GroupsPlan, deadline: Deadline) -> Failures:
    """For a failover, store the source's offsets and commit those that the rules allow. Returns why groups stayed.

    MirrorMaker's checkpoints follow if their topic exists; a failure there is a warning."""
    failures = GroupSync(None, target, definition).commit(plan, deadline, renew=True, is_failover=True)
    try:
        MirrorMakerTopics(target, definition, creates_topics=False).write_checkpoints(plan.translations, deadline)
    except LogctlError as error:
        target.warn_operator(f"MirrorMaker's checkpoints were not updated: {error.message}")
    return failures


class GroupSync:
    """Keeps its readers between plans, so that each plan reads only new state. Belongs to one thread."""

    def __init__(
        self,
        source: Cluster | None,
        target: Cluster,
        definition: MirrorDefinition,
        history: SourceHistory | None = None,
    ) -> None:
        self.definition = definition
        self._source = source
        self._target = target
        self._reader = ControlReader(target, definition.name)
        self._writer = ControlWriter(target, definition.name)
        self._translator = GroupTranslator(target, definition, history)
        self._coordinators = Coordinators(target)
        self._control = self._reader.control
        self._records: dict[GroupPartition, GroupRecord] = {}

    def read_control(self, deadline: Deadline) -> MirrorControl:
        return self._reader.read(deadline)

    def _read_records(self, deadline: Deadline) -> dict[GroupPartition, GroupRecord]:
        control = self.read_control(deadline)
        if control.with_prefix("group/") != self._control.with_prefix("group/"):
            self._records = group_records(control)
        self._control = control
        return self._records

    def plan(self, deadline: Deadline, *, use_source: bool = True, settled: bool = False) -> GroupsPlan:
        """Raises the errors of a cluster that cannot be asked at all."""
        failures: Failures = {}
        source, read_ms = self._source if use_source else None, now_ms()
        found = self._stored_offsets(deadline) if source is None else self._source_offsets(source, failures, deadline)
        gone: set[GroupPartition] = set()
        if source is not None and not failures:
            started = {(one.group, one.partition) for one in found if one.source_offset >= 0}
            gone = set(self._read_records(deadline)) - started
            gone = {place for place in gone if is_followed(self.definition, place[0])}
        groups = {one.group for one in found} | {group for group, _ in gone}
        found, present = self._with_target_offsets(found, groups, failures, deadline)
        unstarted = tuple(one for one in found if one.source_offset < 0)
        found = [one for one in found if one.source_offset >= 0]
        records = self._read_records(deadline)
        if found:
            self._translator.refresh(source, found, self._control, settled, deadline)
        translations = []
        for one in sorted(found, key=lambda one: (one.group, one.partition)):
            try:
                translated = self._translator.complete(one, records.get((one.group, one.partition)))
            except OperationFailed as error:
                failures[f"topic {one.partition[0]}"], translated = error, one
            translations += [translated] if translated else []
        left = tuple(
            ((group, (topic, number)), (self._name_on_target(topic), number) in present[group])
            for group, (topic, number) in gone
            if group in present
        )
        return GroupsPlan(translations, failures, None if source is None or failures else read_ms, left, unstarted)

    def _with_target_offsets(
        self, found: list[GroupTranslation], groups: set[str], failures: Failures, deadline: Deadline
    ) -> tuple[list[GroupTranslation], OffsetsByGroup]:
        """Returns the entries of the groups that could be read on the target, and the offsets of all `groups` there."""
        target, known = self._target, self._coordinators
        known.of.clear()
        listed = listed_groups(target, groups.__contains__, failures, deadline, known) if groups else {}
        shares = share_names(listed.values())
        present = fetch_offsets(target, sorted(groups - shares), failures, deadline, known)
        finished = {}
        for group, positions in read_share_positions(known, shares, failures, deadline).items():
            started = {partition: share for partition, share in positions.items() if share.start >= 0}
            present[group] = {partition: OffsetAndMetadata(share.start) for partition, share in started.items()}
            finished.update({(group, partition): share.finished_since_start for partition, share in started.items()})
        explain_denials(failures, "target")
        obstacles = group_obstacles(target, {entry.group: entry.kind for entry in found}, listed, deadline)
        completed = [
            entry._replace(
                target=None if entry.group in obstacles else present[entry.group].get(entry.target_partition),
                target_state=listed[entry.group].state if entry.group in listed else None,
                obstacle=obstacles.get(entry.group, ""),
                target_finished=finished.get((entry.group, entry.target_partition), 0),
            )
            for entry in found
            if entry.group in present
        ]
        return completed, present

    def _name_on_target(self, topic: str) -> str:
        """Also of a topic that is left out: its offsets remain the mirror's, in case the topic is selected again."""
        return original_topic(self.definition, topic) or self.definition.target_topic(topic)

    def _source_offsets(self, source: Cluster, failures: Failures, deadline: Deadline) -> list[GroupTranslation]:
        read_ms, coordinators = now_ms(), Coordinators(source)
        groups = listed_groups(source, partial(is_followed, self.definition), failures, deadline, coordinators)
        shares = share_names(groups.values())
        offsets = fetch_offsets(source, sorted(groups.keys() - shares), failures, deadline, coordinators)
        positions = read_share_positions(coordinators, shares, failures, deadline)
        for group, by_partition in positions.items():
            offsets[group] = {partition: OffsetAndMetadata(share.offset) for partition, share in by_partition.items()}
        explain_denials(failures, "source")
        topics = {topic for committed in offsets.values() for topic, _ in committed}
        stored = stored_names(self.read_control(deadline))
        topics.difference_update(withheld_topics(source, self.definition, topics, stored, deadline))
        copies = {topic: copy for topic in topics if (copy := target_topic(self.definition, topic))}
        return [
            GroupTranslation(
                group,
                (topic, number),
                (copies[topic], number),
                offset,
                metadata,
                read_ms,
                groups[group].state,
                kind=groups[group].kind if groups[group].kind in (SHARE, STREAMS) else "",
                share=positions[group][topic, number] if group in positions else None,
            )
            for group, committed in offsets.items()
            for (topic, number), (offset, metadata) in committed.items()
            if topic in copies
        ]

    def _stored_offsets(self, deadline: Deadline) -> list[GroupTranslation]:
        records = self._read_records(deadline)
        read_ms = last_read_ms(self._control)
        groups = {group for group in {group for group, _ in records} if is_followed(self.definition, group)}
        copies = {topic: target_topic(self.definition, topic) for topic in {topic for _, (topic, _) in records}}
        return [
            GroupTranslation(
                group,
                (topic, number),
                (copy, number),
                record.source_offset,
                record.metadata,
                max(read_ms, record.read_ms),
                generation=record.generation,
                inverted=record.inverted,
                kind=record.kind,
                share=record.share,
            )
            for (group, (topic, number)), record in records.items()
            if record.source_offset is not None and group in groups and (copy := copies[topic])
        ]

    def commit(
        self,
        plan: GroupsPlan,
        deadline: Deadline,
        *,
        renew: bool,
        is_failover: bool = False,
        may_commit: Callable[[], bool] = lambda: True,
    ) -> Failures:
        """The rules are applied again to the target's present offsets. `renew` and `is_failover` as for
        `needs_commit`. `may_commit` is asked before each write. A group that has joined on the target since the plan is
        among the failures."""
        failures: Failures = {}
        groups = sorted({one.group for one in plan.translations if one.needs_commit(renew, is_failover)})
        shares = share_groups_of(plan.translations)
        present = read_offsets(self._target, groups, shares, failures, deadline, self._coordinators)
        stored = self._read_records(deadline)
        wanted: dict[GroupPartition, GroupRecord | None] = {
            place: stored[place]._replace(source_offset=None) if is_on_target else None
            for place, is_on_target in plan.gone
            if place in stored
        }
        commits: OffsetsByGroup = {}
        for one in plan.translations:
            place = one.group, one.partition
            if one.group in present:
                now = present[one.group].get(one.target_partition)
                if now != one.target:
                    is_mirrors = now is not None and place in stored and now.offset in stored[place].written
                    one = one._replace(target=now, is_mirrors=is_mirrors, target_finished=0)
                    if one.verdict is GroupVerdict.FOREIGN_OFFSET:
                        failures[f"group {one.group}"] = _in_use(one.group, "an offset committed by another client")
                if one.translation is not None and one.needs_commit(renew, is_failover):
                    offset = OffsetAndMetadata(one.translation.offset, one.metadata)
                    commits.setdefault(one.group, {})[one.target_partition] = offset
            wanted[place] = next_record(one, stored.get(place))
        entries = changed_entries(stored, wanted)
        if plan.read_ms is not None and wanted:
            entries.append(last_read_entry(plan.read_ms))
        if entries and may_commit():
            self._writer.write(entries, deadline)
        if commits and may_commit():
            for group in commit_offsets(self._target, commits, failures, deadline, self._coordinators, shares):
                failures[f"group {group}"] = _in_use(group, "members")
            if self.definition.has_prefix and may_commit():
                self._forget_replaced(plan, commits, failures, deadline)
        explain_denials(failures, "target")
        return failures

    def store_settings(self, groups: set[str], deadline: Deadline) -> None:
        """Store the settings of these groups and of those without offsets, for a failover without the source."""
        if self._source is not None:
            groups = groups | (groups_without_offsets(self._source, self.definition, groups, deadline) or set())
            settings = read_group_settings(self._source, groups, deadline)
            if entries := group_settings_entries(self.read_control(deadline), settings):
                self._writer.write(entries, deadline)

    def _forget_replaced(self, plan: GroupsPlan, done: OffsetsByGroup, failures: Failures, deadline: Deadline) -> None:
        """With mirrors in both directions, the group may itself return to an offset that the mirror has replaced."""
        stored = self._read_records(deadline)
        wanted = {
            place: stored[place]._replace(written=(offset.offset,))
            for one in plan.translations
            if (offset := done.get(one.group, {}).get(one.target_partition)) and f"group {one.group}" not in failures
            if (place := (one.group, one.partition)) in stored
        }
        if entries := changed_entries(stored, wanted):
            self._writer.write(entries, deadline)


def _in_use(group: str, evidence: str) -> GroupActiveOnTarget:
    return GroupActiveOnTarget(
        f"group {group} has {evidence} on the target cluster, so the mirror did not copy the group's offsets from the "
        "source cluster",
        f"if group {group} must continue from the source cluster's offsets, stop the group's consumers and delete the "
        "group on the target cluster",
    )
