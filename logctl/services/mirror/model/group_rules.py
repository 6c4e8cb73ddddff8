"""Which groups a mirror follows, and when it may move an offset on the target. Pure functions."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import Enum
from typing import Final, NamedTuple

from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.group_states import has_members, named_groups
from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.admin.share_positions import SharePosition
from logctl.client.positions import TopicPartition
from logctl.common.patterns import matches
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupRecord
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.names import GROUP_PREFIX
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.progress import CopyPosition
from logctl.services.mirror.model.selection import is_selected

_LEFT_OUT: Final = ("console-consumer-", "__")


class GroupVerdict(Enum):
    MOVE = "move"
    IN_SYNC = "in_sync"
    INEXACT = "inexact"
    """Only as an `outcome`: the target has a translation from which the group may read records again."""
    ACTIVE_ON_TARGET = "active_on_target"
    FOREIGN_OFFSET = "foreign_offset"
    """The target has another offset, which the mirror did not write, or a share group's acknowledgements."""
    NOT_TRANSLATED = "not_translated"
    """The partition is not copied yet, a topic was created again or truncated and the mirror was not resumed, or the
    offset needs the map of a deleted mirror."""
    LEFT_BEHIND = "left_behind"
    """The target serves no groups of this type, or has a group of another type with this id."""


class GroupTranslation(NamedTuple):
    """One partition of one group. `partition` has the source's name, and `target_partition` the target's.

    `read_ms`: when the source's offset was read. `position`: the mirror's, so an offset beyond it has lost records.
    `target`: the group's present offset there, which `is_mirrors` if the mirror may replace it. A state is None for a
    group that does not exist or a source that was not read. `generation`, `inverted`, `kind`, `share` and `own_commit`
    as in GroupRecord. `obstacle`: why the target cannot hold the group's offsets. `target_finished`: the records beyond
    `target` that a share group is known to have acknowledged there.
    """

    group: str
    partition: TopicPartition
    target_partition: TopicPartition
    source_offset: int
    metadata: str = ""
    read_ms: int = 0
    source_state: str | None = None
    translation: Translation | None = None
    position: CopyPosition | None = None
    target: OffsetAndMetadata | None = None
    target_state: str | None = None
    is_mirrors: bool = False
    generation: int = 0
    inverted: Translation | None = None
    kind: str = ""
    share: SharePosition | None = None
    obstacle: str = ""
    target_finished: int = 0
    own_commit: int | None = None

    @property
    def target_offset(self) -> int | None:
        return None if self.target is None else self.target.offset

    @property
    def is_active_on_source(self) -> bool:
        return has_members(self.source_state)

    @property
    def verdict(self) -> GroupVerdict:
        if self.obstacle:
            return GroupVerdict.LEFT_BEHIND
        if has_members(self.target_state):
            return GroupVerdict.ACTIVE_ON_TARGET
        if self.translation is None:
            return GroupVerdict.NOT_TRANSLATED
        if self.target is None:
            return GroupVerdict.MOVE
        if self.target_finished:
            return GroupVerdict.MOVE if self.is_mirrors else GroupVerdict.FOREIGN_OFFSET
        if not self.is_mirrors:
            is_equal = self.target.offset == self.translation.offset
            return GroupVerdict.IN_SYNC if is_equal else GroupVerdict.FOREIGN_OFFSET
        return GroupVerdict.IN_SYNC if self.target == (self.translation.offset, self.metadata) else GroupVerdict.MOVE

    @property
    def outcome(self) -> GroupVerdict:
        """For reports: the verdict once the translation is committed."""
        if self.translation is None or self.verdict not in (GroupVerdict.MOVE, GroupVerdict.IN_SYNC):
            return self.verdict
        return GroupVerdict.INEXACT if self.translation.accuracy is Accuracy.BEFORE_MAP else GroupVerdict.IN_SYNC

    def needs_commit(self, renew: bool, is_failover: bool = False) -> bool:
        """`renew`: also the mirror's unchanged offsets are committed, so that they do not expire. Start offsets of
        share groups never expire. A failover sets them again, which discards the delivery counts and the
        acknowledgements that the target does not report."""
        verdict, is_repeated = self.verdict, is_failover if self.kind == SHARE else renew and self.is_mirrors
        return verdict is GroupVerdict.MOVE or (verdict is GroupVerdict.IN_SYNC and is_repeated)


def is_followed(definition: MirrorDefinition, group: str) -> bool:
    """Groups of console consumers and groups with two leading underscores need their exact name in the definition."""
    if group.startswith(GROUP_PREFIX) or (group.startswith(_LEFT_OUT) and group not in definition.groups):
        return False
    return matches(group, definition.groups) and not matches(group, definition.excluded_groups)


def original_topic(definition: MirrorDefinition, topic: str) -> str | None:
    """The topic on the target of which this topic on the source is a copy, by its name."""
    prefix = f"{definition.target_alias}."
    return topic.removeprefix(prefix) if definition.has_prefix and topic.startswith(prefix) else None


def target_topic(definition: MirrorDefinition, topic: str) -> str | None:
    """The topic on the target that takes the offsets of a topic on the source."""
    return definition.target_topic(topic) if is_selected(definition, topic) else original_topic(definition, topic)


def share_groups_of(translations: Iterable[GroupTranslation]) -> set[str]:
    return {translation.group for translation in translations if translation.kind == SHARE}


def next_record(found: GroupTranslation, stored: GroupRecord | None) -> GroupRecord:
    """The record to store before `found` is committed.

    Until the commit is seen, three offsets may be the mirror's: the present one, the one announced last, whose commit
    may still be under way, and the new one."""
    written = () if stored is None else stored.written
    offsets = list(written[-1:])
    if found.target is not None and found.is_mirrors and found.target.offset not in offsets:
        offsets.insert(0, found.target.offset)
    if found.translation is not None and found.verdict is GroupVerdict.MOVE:
        offsets = [*(offset for offset in offsets if offset != found.translation.offset), found.translation.offset]
    if not set(offsets) <= set(written) or offsets[-1:] != list(written[-1:]):
        written = tuple(offsets)
    if found.verdict is GroupVerdict.IN_SYNC and not found.is_mirrors:
        written = ()  # the group has committed on the target, so the earlier offsets are no longer the mirror's
    is_carried = found.verdict in (GroupVerdict.MOVE, GroupVerdict.IN_SYNC)
    carried = found.source_offset if is_carried else None if stored is None else stored.carried
    is_foreign = found.kind == SHARE and found.verdict is GroupVerdict.FOREIGN_OFFSET
    record = GroupRecord(
        found.source_offset, found.metadata, found.read_ms, found.generation, written, found.inverted, carried
    )._replace(kind=found.kind, share=found.share, is_foreign=is_foreign, own_commit=found.own_commit)
    return stored if stored is not None and record._replace(read_ms=stored.read_ms) == stored else record


def in_both_directions(found: GroupTranslation, own: GroupRecord, opposite: GroupRecord) -> GroupTranslation | None:
    """Decides who owns the target's offset where mirrors with prefixes move a group in both directions. The records
    are those of this mirror and of the opposite one. `found.is_mirrors`: the opposite mirror has read the target's
    offset. None if it is the opposite mirror's turn.

    An offset that the group has committed on the target is replaced only if the group has since gone further on the
    source. Commits of two clusters have no order, so a reset on the target always stays."""
    if found.target is None or found.translation is None:
        return found._replace(is_mirrors=False)
    offset, is_written = found.target.offset, found.target.offset in own.written and not found.target_finished
    is_echo, is_further = found.source_offset in opposite.written, found.translation.offset > offset
    if is_echo and offset == opposite.carried:
        return found._replace(translation=Translation(offset, Accuracy.EXACT), is_mirrors=False, target_finished=0)
    if is_written:
        return found._replace(is_mirrors=not is_echo)
    if is_echo or found.source_offset == own.carried:
        found = found._replace(is_mirrors=False)
        return None if found.verdict is GroupVerdict.FOREIGN_OFFSET else found
    is_same_group = own.carried is not None or opposite.carried is not None
    is_left_behind = is_same_group and found.is_mirrors and offset >= (opposite.carried or 0)
    return found._replace(is_mirrors=is_left_behind and is_further)


def unmoved_groups(translations: Sequence[GroupTranslation], *, is_copied: bool) -> list[MirrorProblem]:
    """The groups without members on the target that would start at a wrong offset there. Unless every record
    `is_copied`, offsets that the copy has not reached are left out."""
    if not is_copied:
        translations = [one for one in translations if _is_reached(one)]
    exclude = "or leave the group out with `logctl mirror run --exclude-group`"
    delete = "to continue from the source cluster's offsets, delete the group on the target cluster with `group delete`"
    reasons = {
        (GroupVerdict.FOREIGN_OFFSET, False): (
            "the committed offsets on the target cluster were written by a client other than this mirror",
            delete,
        ),
        (GroupVerdict.FOREIGN_OFFSET, True): (
            "a share consumer has acknowledged records on the target cluster, which would not be delivered again",
            delete,
        ),
        (GroupVerdict.NOT_TRANSLATED, False): (
            "the committed offsets on the source cluster cannot be translated to target offsets",
            "for a group that `mirror groups` shows as not_translated: "
            "if copying of a partition has stopped, fix the cause that `mirror status` shows; "
            "if the group still reads records that a deleted mirror copied, "
            "let it consume past them on the source cluster; "
            "as a last resort, delete the group's untranslatable offsets on the source cluster",
        ),
    }
    problems = []
    causes = {
        (entry.group, (entry.verdict, entry.verdict is GroupVerdict.FOREIGN_OFFSET and entry.target_finished > 0))
        for entry in translations
    }
    for cause, (reason, advice) in reasons.items():
        if groups := {group for group, group_cause in causes if group_cause == cause}:
            subject = f"{named_groups(groups)} {'is' if len(groups) == 1 else 'are'}"
            problem = f"{subject} not moved to the target cluster: {reason}"
            problems.append(MirrorProblem("groups", problem, f"{advice}; {exclude}"))
    return problems


def _is_reached(found: GroupTranslation) -> bool:
    if found.translation is not None:
        is_ahead = found.translation.accuracy is Accuracy.AHEAD
        return not is_ahead or (found.target_offset or 0) < found.translation.offset
    return found.position is not None and found.source_offset <= found.position.source_offset
