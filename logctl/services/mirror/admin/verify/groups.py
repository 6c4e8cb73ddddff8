"""Checks that the target has the offsets of the mirrored groups."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import NamedTuple

from logctl.admin.listings.wording import counted
from logctl.admin.plugins import group_prefixes
from logctl.client.admin.offsets import Failures, fetch_offsets
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.model.group_denials import explain_denials
from logctl.services.mirror.model.group_records import GroupPartition, GroupRecord, group_records
from logctl.services.mirror.model.group_rules import GroupTranslation, GroupVerdict
from logctl.services.mirror.model.group_sync import GroupsPlan, GroupSync


class MissingOffset(NamedTuple):
    """A group's offset that the target lacks. `is_pending`: a running mirror needs no operator to copy the offset."""

    group: str
    partition: TopicPartition
    problem: str
    is_pending: bool = False


def missing_before_failover(now: GroupTranslation, first: GroupTranslation) -> MissingOffset | None:
    """Judge an offset of a mirror that has not failed over. `first`: the same offset when the verification began. A
    group that is reading on the source is always a round ahead, so the target need only have followed since. Pure."""
    verdict, offset = now.verdict, now.target_offset
    if verdict is GroupVerdict.IN_SYNC:
        return None
    if verdict is GroupVerdict.ACTIVE_ON_TARGET:
        return _missing_unless_reached(now, ": the group has members there, so the mirror does not move it")
    has_moved = (now.source_offset, now.translation) != (first.source_offset, first.translation)
    has_followed = offset != first.target_offset or (first.translation and offset == first.translation.offset)
    if verdict is GroupVerdict.MOVE and offset is not None and has_moved and has_followed:
        return None
    if verdict is GroupVerdict.FOREIGN_OFFSET:
        return _missing(now, ": the mirror did not write the target's offset, and does not replace it")
    is_new_partition = verdict is GroupVerdict.NOT_TRANSLATED and now.position is None
    return _missing(now, "")._replace(is_pending=verdict is GroupVerdict.MOVE or is_new_partition)


def missing_after_failover(now: GroupTranslation, is_moved: bool, stored: GroupRecord | None) -> MissingOffset | None:
    """Judge an offset of a failed-over mirror. `is_moved`: the failover has committed the offset that `stored` holds;
    from there the group may go anywhere on the target. Pure."""
    if not is_moved or stored is None:
        return _missing_unless_reached(now, ": the failover has not moved this offset")
    if stored.source_offset != now.source_offset:
        return _missing_unless_reached(
            now, ": the group has committed on the source since the failover read its offset"
        )
    is_of_service = now.group.startswith(group_prefixes())  # a restarted query deletes its old group
    if now.target is None and not is_of_service:
        return _missing(now, ": the offset was deleted or has expired since the failover")
    return None


def _missing_unless_reached(now: GroupTranslation, reason: str) -> MissingOffset | None:
    offset = now.target_offset
    is_reached = offset is not None and now.translation is not None and offset >= now.translation.offset
    return None if is_reached else _missing(now, reason)


def _missing(now: GroupTranslation, reason: str) -> MissingOffset:
    if now.obstacle:
        problem = f"the offsets of group {now.group} are left behind: {now.obstacle}"
    elif now.translation is None:
        problem = f"source offset {now.source_offset} of group {now.group} cannot be translated to a target offset"
    elif now.target_finished:
        records = counted(now.target_finished, "record")
        problem = f"group {now.group} has acknowledged up to {records} beyond offset {now.target_offset} on the target"
    else:
        present = "no offset" if now.target is None else f"offset {now.target.offset}"
        problem = f"group {now.group} has {present} on the target instead of {now.translation.offset}{reason}"
    return MissingOffset(now.group, now.partition, problem)


class GroupCheck:
    """Compares the offsets that the source's groups have at the first `read`. `is_compared` takes a group and a source
    topic. `failures`: why groups are missing from the last `read`. `followed`: the groups with offsets in mirrored
    topics, and `compared` those of them that `is_compared` accepts."""

    def __init__(
        self, source: Cluster, target: Cluster, mirror: FoundMirror, is_compared: Callable[[str, str], bool]
    ) -> None:
        self.failures: Failures = {}
        self.compared: set[str] = set()
        self.followed: set[str] = set()
        self._source, self._mirror, self._is_compared = source, mirror, is_compared
        self._sync = GroupSync(source, target, mirror.definition)
        self._unsettled: dict[GroupPartition, GroupTranslation] | None = None

    def read(self, deadline: Deadline) -> list[MissingOffset]:
        """Return the offsets that no `read` has seen on the target."""
        plan = self._sync.plan(deadline)
        present = {
            (translation.group, translation.partition): translation
            for translation in plan.translations
            if self._is_compared(translation.group, translation.partition[0])
        }
        self.compared.update(group for group, _ in present)
        self.followed.update(translation.group for translation in plan.translations)
        self.failures = {**plan.failures, **self._denials(plan, deadline)}
        first = present if self._unsettled is None else self._unsettled
        missing = [offset for offset in self._judged(present, first) if offset is not None]
        self._unsettled = {offset[:2]: first[offset[:2]] for offset in missing}
        return missing

    def _judged(
        self, present: Mapping[GroupPartition, GroupTranslation], first: Mapping[GroupPartition, GroupTranslation]
    ) -> Iterator[MissingOffset | None]:
        phase = self._mirror.control.phase
        stored = group_records(self._mirror.control) if phase.is_failed_over else {}
        for place, now in present.items():
            if phase.is_failed_over:
                is_moved = now.target_partition in phase.groups.get(now.group, ())
                yield missing_after_failover(now, is_moved, stored.get(place))
            elif place in first:
                yield missing_before_failover(now, first[place])

    def _denials(self, plan: GroupsPlan, deadline: Deadline) -> Failures:
        """Ask by name for the stored groups that the source does not list: the user may lack a right."""
        failures: Failures = {}
        unlisted = {group for (group, (topic, _)), _ in plan.gone if self._is_compared(group, topic)}
        fetch_offsets(self._source, sorted(unlisted), failures, deadline)
        explain_denials(failures, "source")
        return {name: error for name, error in failures.items() if isinstance(error, AccessDenied)}
