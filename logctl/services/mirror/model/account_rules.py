"""Puts each item of a source's inventory into its class of the account. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from logctl.client.admin.group_kinds import SHARE
from logctl.client.names import JOURNAL_TOPIC, STATE_TOPIC
from logctl.client.positions import TopicPartition
from logctl.common.patterns import matches
from logctl.services.mirror.model.account import (
    AccountClass,
    AccountItem,
    AccountKind,
    AccountReason,
    ItemKey,
    SourceAccount,
)
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.deleted_copies import DeletedSpan
from logctl.services.mirror.model.group_records import GroupPartition, GroupRecord
from logctl.services.mirror.model.group_rules import is_followed, original_topic
from logctl.services.mirror.model.names import GROUP_PREFIX
from logctl.services.mirror.model.pattern_checks import pattern_warnings
from logctl.services.mirror.model.selection import is_never_copied
from logctl.services.mirror.model.source_inventory import InventoryGroup, SourceInventory

_WITH_OFFSETS: Final = ("classic", "consumer", "streams", SHARE)
_CONSOLE_GROUP: Final = re.compile(r"console-consumer-[0-9]+")
"""The ids that kafka-console-consumer generates for one run."""
_FINAL_FOR_THIS_MIRROR: Final = (
    AccountReason.SERVICE_TOPIC,
    AccountReason.AFTER_FAILOVER,
    AccountReason.RESERVED_NAME,
    AccountReason.TOPICS_LEFT_BEHIND,
)


@dataclass
class MirrorCoverage:
    """What a mirror does with the topics and groups that its patterns select. Topics have the source's names.

    `topics` are copied. `uncopied`: the reason and the sentence of topics that are skipped or stopped. The mirror has
    not found the remaining topics yet. `group_records` as stored; `moves_all_groups` counts a group without a record
    as copied, as in a dry run. `moved_groups` were moved by the failover. `group_obstacles`: why the target cannot
    hold a group's offsets. `returned`: the source's topics that an opposite mirror with a prefix has copied from the
    target. `left`: the operator's decisions. `other_topics` and `other_offsets`: the other mirror that copies each."""

    topics: Collection[str] = ()
    uncopied: Mapping[str, tuple[AccountReason, str]] = field(default_factory=dict)
    group_records: Mapping[GroupPartition, GroupRecord] = field(default_factory=dict)
    moves_all_groups: bool = False
    active_on_target: Collection[str] = ()
    group_obstacles: Mapping[str, str] = field(default_factory=dict)
    moved_groups: Collection[str] = ()
    is_failed_over: bool = False
    returned: Collection[str] = ()
    registry_topics: Collection[str] = ()
    deleted: Mapping[TopicPartition, DeletedSpan] = field(default_factory=dict)
    left: Collection[ItemKey] = ()
    other_topics: Mapping[str, str] = field(default_factory=dict)
    other_offsets: Mapping[GroupPartition, str] = field(default_factory=dict)

    @property
    def reason_of_new_item(self) -> AccountReason:
        return AccountReason.AFTER_FAILOVER if self.is_failed_over else AccountReason.NOT_YET


def classify(definition: MirrorDefinition, inventory: SourceInventory, coverage: MirrorCoverage) -> SourceAccount:
    """The account of the topics and groups. `with_items` adds the other kinds."""
    topics = {name: topic_item(definition, name, holds, coverage) for name, holds in inventory.topics.items()}
    for name in coverage.uncopied.keys() - topics.keys():  # named by --topic, and hidden from the user
        if coverage.uncopied[name][0] is AccountReason.STOPPED:
            topics[name] = topic_item(definition, name, None, coverage)
    for (name, _), span in coverage.deleted.items():
        if (item := topics.get(name)) is not None and item.is_mirrored:
            is_by_retention = span.is_by_retention and (item.is_by_retention or not item.deleted_records)
            topics[name] = item._replace(
                deleted_records=item.deleted_records + span.records, is_by_retention=is_by_retention
            )
    for name in coverage.other_topics.keys() & topics.keys():
        topics[name] = _with_other_mirror(topics[name], coverage.other_topics[name])
    groups = [
        _with_offsets(_group_item(definition, name, group, topics, coverage), group.offsets or {}, coverage)
        for name, group in inventory.groups.items()
    ]
    account = with_items(SourceAccount((), dict(inventory.unlisted)), [*topics.values(), *groups])
    return with_pattern_warnings(account, definition)


def with_pattern_warnings(account: SourceAccount, definition: MirrorDefinition) -> SourceAccount:
    """Replace the account's warnings with those for the definition's patterns."""
    kinds = AccountKind.TOPIC, AccountKind.GROUP
    names = {kind: [item.name for item in account.items if item.kind is kind] for kind in kinds}
    listed = {kind: names[kind] for kind in kinds if names[kind] or kind not in account.unlisted}
    return account._replace(pattern_warnings=tuple(pattern_warnings(definition, listed)))


def with_items(account: SourceAccount, items: Iterable[AccountItem]) -> SourceAccount:
    order = {kind: number for number, kind in enumerate(AccountKind)}
    merged = sorted((*account.items, *items), key=lambda item: (order[item.kind], item.name))
    return account._replace(items=tuple(merged))


def topic_rule(definition: MirrorDefinition, topic: str) -> str | None:
    """The operator's rule that excludes the topic."""
    if pattern := next((pattern for pattern in definition.excluded_topics if matches(topic, (pattern,))), None):
        return f"--exclude {pattern}"
    return None if matches(topic, definition.topics) else "not matched by --topic"


def group_rule(definition: MirrorDefinition, group: str) -> str | None:
    """The operator's rule that excludes the group. A group's name may contain the characters of a pattern."""

    def matching(patterns: Sequence[str]) -> list[str]:
        return [pattern for pattern in patterns if matches(group, (pattern,))]

    if patterns := matching(definition.excluded_groups):
        return f"--exclude-group {patterns[0]}"
    return None if matching(definition.groups) else "not matched by --group"


def topic_item(definition: MirrorDefinition, name: str, holds: bool | None, coverage: MirrorCoverage) -> AccountItem:
    item = AccountItem(AccountKind.TOPIC, name, holds_data=holds, holds_schemas=name in coverage.registry_topics)
    reason, sentence = coverage.uncopied.get(name, (None, ""))
    is_journal = name in (JOURNAL_TOPIC, STATE_TOPIC) and reason is AccountReason.SERVICE_TOPIC
    if is_never_copied(name) or is_journal or reason is AccountReason.INTERNAL:
        return item._replace(reason=AccountReason.INTERNAL, is_selected=False)
    if rule := topic_rule(definition, name):
        return item._replace(reason=AccountReason.RULE, detail=rule, is_selected=False)
    if reason is not None:
        return item._replace(reason=reason, detail=sentence, is_selected=reason is not AccountReason.LOOP)
    if name in coverage.topics:
        return item
    return item._replace(reason=coverage.reason_of_new_item)


def _with_other_mirror(item: AccountItem, mirror: str) -> AccountItem:
    """An item that this mirror copies, or still tries to copy, stays this mirror's."""
    if item.account_class is AccountClass.EXCLUDED:
        return item._replace(other_mirror=mirror)
    if item.reason in _FINAL_FOR_THIS_MIRROR:
        return item._replace(reason=AccountReason.OTHER_MIRROR, detail=f"mirror {mirror}", other_mirror=mirror)
    return item


def _with_offsets(item: AccountItem, offsets: Mapping[TopicPartition, int], coverage: MirrorCoverage) -> AccountItem:
    """Add the other mirror that has moved all of the group's offsets, and the deleted records that the group has yet to
    read. A group that the failover has moved reads on the target, so only the decision on it remains."""
    mirrors = [coverage.other_offsets.get((item.name, partition)) for partition in sorted(offsets)]
    if mirrors and mirrors[0] and all(mirrors):
        item = _with_other_mirror(item, mirrors[0])
    unread = sum(
        span.unread(offset) for partition, offset in offsets.items() if (span := coverage.deleted.get(partition))
    )
    if not unread or (item.name in coverage.moved_groups and item.key not in coverage.left):
        return item
    if item.reason is AccountReason.TOPICS_LEFT_BEHIND:
        return item._replace(next_reason=AccountReason.UNREAD_DELETED, deleted_records=unread)
    return item._replace(reason=AccountReason.UNREAD_DELETED, deleted_records=unread) if item.is_mirrored else item


def _is_abandoned(definition: MirrorDefinition, name: str, group: InventoryGroup) -> bool:
    """Whether the group is that of a console consumer that has exited, and only the pattern * selects it."""
    is_wanted = matches(name, (pattern for pattern in definition.groups if pattern != "*"))
    return bool(_CONSOLE_GROUP.fullmatch(name)) and not group.has_members and not is_wanted


def _group_item(
    definition: MirrorDefinition,
    name: str,
    group: InventoryGroup,
    topics: Mapping[str, AccountItem],
    coverage: MirrorCoverage,
) -> AccountItem:
    """Offsets in a topic that the source does not list belong to a topic that was deleted meanwhile."""
    offsets = {partition: offset for partition, offset in (group.offsets or {}).items() if partition[0] in topics}
    mirrored, uncopied = _read_topics(definition, name, offsets, topics, coverage)
    item = AccountItem(
        AccountKind.GROUP,
        name,
        holds_data=None if group.offsets is None else bool(offsets),
        group_type=group.group_type,
        uncopied_topics=tuple(topic.name for topic in uncopied),
        reads_mirrored_topics=bool(mirrored),
    )
    if name.startswith(GROUP_PREFIX):
        return item._replace(reason=AccountReason.INTERNAL, is_selected=False)
    if rule := group_rule(definition, name):
        return item._replace(reason=AccountReason.RULE, detail=rule, is_selected=False)
    if group.offsets and _is_abandoned(definition, name, group):
        return item._replace(reason=AccountReason.RESERVED_NAME, is_selected=False)
    if group.offsets is None:
        reason = AccountReason.UNREADABLE if is_followed(definition, name) else AccountReason.RESERVED_NAME
        return item._replace(reason=reason, detail=group.problem if reason is AccountReason.UNREADABLE else "")
    if not offsets:
        is_consumer = group.group_type in _WITH_OFFSETS
        return item._replace(reason=AccountReason.NO_OFFSETS if is_consumer else AccountReason.OTHER_PROTOCOL)
    left = [topic for topic in uncopied if topic.is_selected]
    if not mirrored and not left:
        if excluded := [topic for topic in uncopied if topic.account_class is AccountClass.EXCLUDED]:
            return item._replace(reason=AccountReason.TOPICS_EXCLUDED, detail=excluded[0].detail, is_selected=False)
        return item._replace(reason=AccountReason.TOPICS_LEFT_BEHIND, is_selected=False)
    if mirrored and not is_followed(definition, name):
        return item._replace(reason=AccountReason.RESERVED_NAME)
    if mirrored and (obstacle := coverage.group_obstacles.get(name)):
        return item._replace(reason=AccountReason.NOT_SUPPORTED, detail=obstacle)
    unmoved = _unmoved(name, {place: offset for place, offset in offsets.items() if place[0] in mirrored}, coverage)
    if unmoved is None and any(topics[topic].is_outstanding for topic in mirrored):
        unmoved = AccountReason.NOT_MOVED
    if left and unmoved is not AccountReason.ACTIVE_ON_TARGET:
        return item._replace(reason=AccountReason.TOPICS_LEFT_BEHIND, next_reason=unmoved)
    return item._replace(reason=unmoved)


def _read_topics(
    definition: MirrorDefinition,
    group: str,
    partitions: Collection[TopicPartition],
    topics: Mapping[str, AccountItem],
    coverage: MirrorCoverage,
) -> tuple[set[str], list[AccountItem]]:
    """Return the topics in which the mirror moves the group's offsets, and the others. Of a group that reads mirrored
    topics, the offsets that another mirror moves are in neither."""
    mirrored = {
        topic
        for topic, _ in partitions
        if topics[topic].is_mirrored or (topic in coverage.returned and original_topic(definition, topic))
    }
    rest = {
        partition[0] for partition in partitions if not mirrored or (group, partition) not in coverage.other_offsets
    }
    return mirrored, [topics[topic] for topic in sorted(rest - mirrored)]


def _unmoved(group: str, offsets: Mapping[TopicPartition, int], coverage: MirrorCoverage) -> AccountReason | None:
    """Why the group's offsets in mirrored topics are not on the target. A later commit on the source is only lag."""
    if group in coverage.moved_groups:
        return None
    records = {partition: coverage.group_records.get((group, partition)) for partition in offsets}
    if group in coverage.active_on_target:
        is_carried = all(record and record.has_carried(offsets[partition]) for partition, record in records.items())
        return None if is_carried else AccountReason.ACTIVE_ON_TARGET
    if coverage.moves_all_groups:
        return None
    if any(record is None or record.source_offset is None for record in records.values()):
        return coverage.reason_of_new_item
    is_carried = all(
        record and record.carried == record.source_offset and not record.is_foreign for record in records.values()
    )
    return None if is_carried else AccountReason.NOT_MOVED
