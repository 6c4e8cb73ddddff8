"""Which groups a mirror follows, and when it may move an offset on the target. Pure functions."""

from __future__ import annotations

from enum import Enum
from typing import Final, NamedTuple

from logctl.client.positions import TopicPartition
from logctl.mirror.definition import MirrorDefinition
from logctl.mirror.group_offsets import OffsetAndMetadata, has_members
from logctl.mirror.group_records import GroupRecord
from logctl.mirror.names import GROUP_PREFIX
from logctl.mirror.offset_map import Translation
from logctl.mirror.progress import CopyPosition
from logctl.mirror.selection import is_selected, matches

_LEFT_OUT: Final = ("console-consumer-", "__")


class GroupVerdict(Enum):
    MOVE = "move"
    IN_SYNC = "in_sync"
    ACTIVE_ON_TARGET = "active_on_target"
    FOREIGN_OFFSET = "foreign_offset"
    """The target has another offset, which the mirror did not write."""
    NOT_TRANSLATED = "not_translated"
    """The partition is not copied yet, or a topic was created again or truncated and the mirror was not resumed."""


class GroupTranslation(NamedTuple):
    """One partition of one group. `partition` has the source's name, and `target_partition` the target's.

    `read_ms`: when the source's offset was read. `position`: the mirror's, so an offset beyond it has lost records.
    `target`: the group's present offset there, which `is_mirrors` if the mirror may replace it. A state is None for a
    group that does not exist or a source that was not read. `generation` and `inverted` as in GroupRecord.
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

    @property
    def target_offset(self) -> int | None:
        return None if self.target is None else self.target.offset

    @property
    def is_active_on_source(self) -> bool:
        return has_members(self.source_state)

    @property
    def verdict(self) -> GroupVerdict:
        if has_members(self.target_state):
            return GroupVerdict.ACTIVE_ON_TARGET
        if self.translation is None:
            return GroupVerdict.NOT_TRANSLATED
        if self.target is None:
            return GroupVerdict.MOVE
        if not self.is_mirrors:
            is_equal = self.target.offset == self.translation.offset
            return GroupVerdict.IN_SYNC if is_equal else GroupVerdict.FOREIGN_OFFSET
        return GroupVerdict.IN_SYNC if self.target == (self.translation.offset, self.metadata) else GroupVerdict.MOVE

    def needs_commit(self, renew: bool) -> bool:
        """`renew`: also the mirror's unchanged offsets are committed, so that they do not expire."""
        verdict = self.verdict
        return verdict is GroupVerdict.MOVE or (renew and verdict is GroupVerdict.IN_SYNC and self.is_mirrors)


def is_followed(definition: MirrorDefinition, group: str) -> bool:
    """Groups of console consumers and groups with two leading underscores need their exact name in the definition."""
    if group.startswith(GROUP_PREFIX) or (group.startswith(_LEFT_OUT) and group not in definition.groups):
        return False
    is_excluded = group in definition.excluded_groups or matches(group, definition.excluded_groups)
    return (group in definition.groups or matches(group, definition.groups)) and not is_excluded


def original_topic(definition: MirrorDefinition, topic: str) -> str | None:
    """The topic on the target of which this topic on the source is a copy, by its name."""
    prefix = f"{definition.target_alias}."
    return topic.removeprefix(prefix) if definition.has_prefix and topic.startswith(prefix) else None


def target_topic(definition: MirrorDefinition, topic: str) -> str | None:
    """The topic on the target that takes the offsets of a topic on the source."""
    return definition.target_topic(topic) if is_selected(definition, topic) else original_topic(definition, topic)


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
    record = GroupRecord(found.source_offset, found.metadata, found.read_ms, found.generation, written, found.inverted)
    return stored if stored is not None and record._replace(read_ms=stored.read_ms) == stored else record
