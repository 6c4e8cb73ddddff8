"""`mirror groups`, and the report on each group at a failover."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from functools import partial
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.group_states import group_states
from logctl.client.admin.offsets import fetch_offsets, pending_offsets
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import matches, report_listed
from logctl.services.mirror.admin.finding import find_mirror, reachable_source
from logctl.services.mirror.admin.listing import MIRROR_GROUPS, ListedMirrorGroup
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import GroupTranslation, GroupVerdict, is_followed
from logctl.services.mirror.model.group_sync import plan_groups

_GROUPS_AT_ONCE: Final = 50


def mirror_groups(
    session: Session,
    name: str | None,
    source: str | None = None,
    patterns: Sequence[str] = (),
    *,
    is_source_lost: bool = False,
) -> View:
    if source is not None and is_source_lost:
        raise UsageError("--from cannot be combined with --source-lost", "leave out --from or --source-lost")
    mirror = find_mirror(session, name)
    cluster = None if is_source_lost else reachable_source(session, mirror, source)
    plan = plan_groups(cluster, session.cluster, mirror.definition, session.deadline)
    chosen = [one for one in plan.translations if not patterns or matches(one.group, patterns)]
    if not plan.failures:
        warn = session.front_end.warn if chosen else lambda sentence: None
        report_listed(patterns, (one.group for one in plan.translations), f"group of mirror {mirror.name}", warn)
    if patterns and not chosen and not plan.failures:
        hint = "a mirror lists a group once the group has committed an offset in a mirrored topic on the source cluster"
        raise OperationFailed(f"no group of mirror {mirror.name} matches {join_names(patterns)}", hint)
    view = MIRROR_GROUPS.view([_listed(mirror.name, one) for one in chosen], plan.failures)
    return view._replace(empty="no group has offsets in the mirrored topics")


def _listed(name: str, found: GroupTranslation) -> ListedMirrorGroup:
    translation = found.translation
    return {
        "name": found.group,
        "mirror": name,
        "type": found.kind or "consumer",
        "topic": found.partition[0],
        "target_topic": found.target_partition[0],
        "partition": found.partition[1],
        "source_offset": found.source_offset,
        "read_ms": found.read_ms or None,
        "translated_offset": None if translation is None else translation.offset,
        "accuracy": None if translation is None else translation.accuracy.value,
        "target_offset": found.target_offset,
        "source_state": found.source_state,
        "target_state": found.target_state,
        "verdict": (found.outcome if found.verdict is GroupVerdict.IN_SYNC else found.verdict).value,
    }


def by_group(translations: Iterable[GroupTranslation]) -> dict[str, list[GroupTranslation]]:
    groups: dict[str, list[GroupTranslation]] = {}
    for one in translations:
        groups.setdefault(one.group, []).append(one)
    return groups


def groups_in_transactions(
    source: Cluster, definition: MirrorDefinition, partitions: Collection[TopicPartition], deadline: Deadline
) -> set[str]:
    """The mirrored groups for which an open transaction has sent offsets. Each partition must be asked for by name, so
    a group with offsets is asked only for its topics. Groups that cannot be read are left to `plan_groups`."""
    groups = sorted(group_states(source, partial(is_followed, definition), {}, deadline))
    numbers, found = by_topic(partitions), set[str]()
    for start in range(0, len(groups), _GROUPS_AT_ONCE):
        places = {
            group: [(topic, number) for topic in by_topic(offsets) or numbers for number in numbers.get(topic, ())]
            for group, offsets in fetch_offsets(source, groups[start : start + _GROUPS_AT_ONCE], {}, deadline).items()
        }
        found.update(group for group, _ in pending_offsets(source, places, deadline))
    return found


def is_movable(found: GroupTranslation) -> bool:
    return found.verdict in (GroupVerdict.MOVE, GroupVerdict.IN_SYNC)


def group_exceptions(group: str, translations: Sequence[GroupTranslation]) -> list[str]:
    """A sentence for each reason why the group does not continue at exactly its record."""

    def labels(partitions: Iterable[GroupTranslation]) -> str:
        return join_names(place_text(one.target_partition) for one in partitions)

    not_copied = f"the offsets of group {group} are not copied"
    if obstacle := next((one.obstacle for one in translations if one.obstacle), None):
        return [f"{not_copied}: {obstacle}"]
    if any(one.verdict is GroupVerdict.ACTIVE_ON_TARGET for one in translations):
        return [f"{not_copied}: the group has members on the target cluster"]
    used = [one for one in translations if one.verdict is GroupVerdict.FOREIGN_OFFSET]
    foreign = labels(one for one in used if not one.target_finished)
    finished = labels(one for one in used if one.target_finished)
    missing = labels(one for one in translations if one.verdict is GroupVerdict.NOT_TRANSLATED)
    early = labels(one for one in translations if one.outcome is GroupVerdict.INEXACT)
    is_active = any(one.is_active_on_source for one in translations)
    sentences = [
        f"group {group} has members on the source cluster, so it may read records on both clusters"
        if is_active
        else "",
        foreign and f"{not_copied} for {foreign}: the target cluster has offsets that the mirror did not write",
        finished and f"{not_copied} for {finished}: the group has acknowledged records on the target cluster",
        missing and f"{not_copied} for {missing}: they cannot be translated to target offsets",
        early and f"group {group} may repeat or miss records in {early}: its offsets are too old to translate exactly",
    ]
    return [sentence for sentence in sentences if sentence]


class GroupLoss(NamedTuple):
    """What a failover without the source means for a group, by the last reports. The counts are offsets, and so upper
    limits for records. `not_copied` and `never_read` are None if the end of a source partition was never reported."""

    read_ms: int
    read_again: int
    not_copied: int | None
    never_read: int | None

    def sentence(self) -> str:
        age = duration_text(max(0, now_ms() - self.read_ms))
        parts = [f"the group's offsets were last read from the source cluster {age} ago"]
        again = f"after the failover the group may consume up to {counted(self.read_again, 'record')} again"
        parts.append(again if self.read_again else "after the failover the group consumes no record twice")
        if self.not_copied is None or self.never_read is None:
            parts.append("the number of lost records is unknown")
        elif self.not_copied:
            lost = counted(self.not_copied, "record")
            parts.append(f"up to {lost} will be lost in the failover, {self.never_read:,} of them unconsumed")
        else:
            parts.append("no record is known to be lost")
        return "; ".join(parts)


def group_loss(translations: Sequence[GroupTranslation], control: MirrorControl) -> GroupLoss:
    """The group may have read on after its offsets were read, as far as the copy reaches."""
    read_again = not_copied = never_read = 0
    is_known = True
    for one in translations:
        copied = 0 if one.position is None else one.position.source_offset
        if one.position is not None and one.translation is not None:
            read_again += max(0, one.position.target_offset - one.translation.offset)
        end = control.partitions[one.partition].source_end if one.partition in control.partitions else None
        is_known &= end is not None
        not_copied += max(0, max(end or 0, one.source_offset) - copied)
        never_read += max(0, (end or 0) - max(copied, one.source_offset))
    read_ms = min(one.read_ms for one in translations)
    return GroupLoss(read_ms, read_again, not_copied if is_known else None, never_read if is_known else None)
