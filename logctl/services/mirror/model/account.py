"""The account of a mirror's source: every topic, group, ACL, user, quota and schema subject in exactly one class.

source_inventory.py reads the topics and groups, and account_rules.py classifies them. The other items, and the
settings that differ, come from comparing both clusters (admin/account.py). account_records.py stores the result.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from enum import StrEnum
from types import MappingProxyType
from typing import Final, NamedTuple


class AccountKind(StrEnum):
    TOPIC = "topic"
    GROUP = "group"
    ACL = "acl"
    USER = "user"
    QUOTA = "quota"
    SUBJECT = "subject"
    SETTING = "setting"


class AccountClass(StrEnum):
    COPIED = "copied"
    """The target has the item. `mirror status` and `mirror groups` show how far the copy is behind."""
    EXCLUDED = "excluded"
    LEFT_BEHIND = "left_behind"


class AccountReason(StrEnum):
    """Why an item is not copied. The first four are the operator's choices."""

    RULE = "rule"
    TOPICS_EXCLUDED = "topics_excluded"
    LEFT_AT_FAILOVER = "left_at_failover"
    OTHER_MIRROR = "other_mirror"

    INTERNAL = "internal"
    """Kafka's own topics, the shared journal, and the topics and groups of logctl's mirrors."""
    SERVICE_TOPIC = "service_topic"
    LOOP = "loop"
    """The topic's records came from the target."""
    PREFIXED_COPY = "prefixed_copy"
    """The topic is named like a copy of the target's topic, but may have records of its own."""
    RESERVED_NAME = "reserved_name"
    TOPICS_LEFT_BEHIND = "topics_left_behind"
    ACTIVE_ON_TARGET = "active_on_target"
    NO_OFFSETS = "no_offsets"
    OTHER_PROTOCOL = "other_protocol"
    NOT_REQUESTED = "not_requested"
    NOT_SUPPORTED = "not_supported"
    AFTER_FAILOVER = "after_failover"
    HIDDEN = "hidden"
    """ACLs hide the name or the prefix from the user."""
    UNREAD_DELETED = "unread_deleted"
    """The group has yet to read records that were deleted on the target."""
    DIFFERS = "differs"
    NARROWED = "narrowed"
    """The target has a wildcard or prefixed ACL only for the mirrored names."""
    AT_FAILOVER = "at_failover"

    NOT_YET = "not_yet"
    STOPPED = "stopped"
    NOT_MOVED = "not_moved"
    UNREADABLE = "unreadable"


_RULES: Final = (
    AccountReason.RULE,
    AccountReason.TOPICS_EXCLUDED,
    AccountReason.LEFT_AT_FAILOVER,
    AccountReason.OTHER_MIRROR,
)
_OUTSTANDING: Final = (
    AccountReason.NOT_YET,
    AccountReason.STOPPED,
    AccountReason.NOT_MOVED,
    AccountReason.UNREADABLE,
)

ItemKey = tuple[AccountKind, str]


class AccountItem(NamedTuple):
    """`reason` is None for a copied item. `detail`: the rule of an excluded item, or a sentence that replaces the
    reason's usual sentence. `holds_data`: whether a topic has records, or a group has offsets; None if that is unknown,
    and for the other kinds.

    Of a group: `group_type` is classic, consumer, share, streams, or another protocol's name, such as connect. The
    group has offsets in the `uncopied_topics`, and in mirrored topics if it `reads_mirrored_topics`. `next_reason`
    applies once the uncopied topics are decided.

    `deleted_records`: an upper limit of the copied records that only the source still has; of a group, those that it
    has yet to read. `is_by_retention`: the copy's retention explains their deletion. `other_mirror` copies the item
    from the same source to the same name. `holds_schemas`: the mirror skips the item as a schema registry's."""

    kind: AccountKind
    name: str
    reason: AccountReason | None = None
    detail: str = ""
    is_selected: bool = True
    holds_data: bool | None = None
    group_type: str | None = None
    uncopied_topics: tuple[str, ...] = ()
    reads_mirrored_topics: bool = False
    next_reason: AccountReason | None = None
    deleted_records: int = 0
    is_by_retention: bool = False
    other_mirror: str | None = None
    holds_schemas: bool = False

    @property
    def key(self) -> ItemKey:
        return self.kind, self.name

    @property
    def label(self) -> str:
        """The item as `mirror failover --leave` names it."""
        return f"{self.kind}:{self.name}"

    @property
    def account_class(self) -> AccountClass:
        if self.reason is None:
            return AccountClass.COPIED
        return AccountClass.EXCLUDED if self.reason in _RULES else AccountClass.LEFT_BEHIND

    @property
    def is_missing(self) -> bool:
        """Whether the target lacks records or offsets that the operator selected. Unknown contents count."""
        may_hold_data = self.kind in (AccountKind.TOPIC, AccountKind.GROUP) and self.holds_data is not False
        return self.account_class is AccountClass.LEFT_BEHIND and self.is_selected and may_hold_data

    @property
    def is_outstanding(self) -> bool:
        """Whether the mirror still tries to copy the item. A planned failover waits for such an item, or refuses."""
        return self.reason in _OUTSTANDING

    @property
    def is_mirrored(self) -> bool:
        return (self.reason is None and not self.is_copied_as_schemas) or self.is_outstanding

    @property
    def is_registry_topic(self) -> bool:
        """Whether the item is a registry's topic that is left behind."""
        return self.reason is AccountReason.SERVICE_TOPIC and self.holds_schemas

    @property
    def is_registry_group(self) -> bool:
        """Whether the item is the group in which a registry elects its leader, and is left behind."""
        return self.reason is AccountReason.OTHER_PROTOCOL and self.group_type in ("sr", "logctl-registry")

    @property
    def is_copied_as_schemas(self) -> bool:
        """Whether the item is the topic or group of a registry whose schemas the target's registry has."""
        return self.reason is None and self.holds_schemas

    @property
    def is_named(self) -> bool:
        """Whether reports name the item, and do not only count it."""
        if self.deleted_records or self.other_mirror:
            return True
        if self.reason is AccountReason.RULE:
            return self.reads_mirrored_topics
        return bool(self.uncopied_topics) if self.reason is None else self.reason is not AccountReason.INTERNAL

    @property
    def needs_decision(self) -> bool:
        """Whether a failover refuses until `--leave` names the item."""
        return self.is_missing and not self.is_outstanding


class SourceAccount(NamedTuple):
    """`items` are in the order of kinds and names. `unlisted`: by kind, why the source may have further items.

    `stored_ms` is None if the source was read just now. A stored account has only the items that reports name;
    `omitted` counts the others, and `omitted_missing` those of them that are missing. `pattern_warnings` name the
    patterns that match nothing, or that may be meant as regular expressions. `may_deny`: the source's ACLs cannot be
    read, so a DENY may hide names although the user may otherwise describe all."""

    items: tuple[AccountItem, ...]
    unlisted: Mapping[AccountKind, str] = MappingProxyType({})
    stored_ms: int | None = None
    omitted: Mapping[tuple[AccountKind, AccountClass], int] = MappingProxyType({})
    omitted_missing: int = 0
    pattern_warnings: tuple[str, ...] = ()
    may_deny: bool = False

    def with_unlisted(self, kind: AccountKind, reason: str) -> SourceAccount:
        return self._replace(unlisted={kind: reason, **self.unlisted})

    def counts(self) -> Counter[tuple[AccountKind, AccountClass]]:
        return Counter((item.kind, item.account_class) for item in self.items) + Counter(self.omitted)

    def missing(self) -> list[AccountItem]:
        """While the result has an item, no report may say that the target is equal, or that nothing would be lost."""
        return [item for item in self.items if item.is_missing]

    def by_importance(self) -> list[AccountItem]:
        """The items that need a decision, the other missing data, the operator's decisions, and the rest."""
        left = AccountReason.LEFT_AT_FAILOVER
        return sorted(
            self.items,
            key=lambda item: (
                not item.needs_decision,
                not item.is_missing,
                not item.deleted_records,
                item.reason is not left,
                item.reason is AccountReason.AT_FAILOVER,
            ),
        )

    def with_deletions(self) -> list[AccountItem]:
        """The topics of which the target has deleted records that the source still has."""
        return [item for item in self.items if item.kind is AccountKind.TOPIC and item.deleted_records]

    def mirrored_topics(self) -> set[str]:
        return {item.name for item in self.items if item.kind is AccountKind.TOPIC and item.is_mirrored}

    def undecided(self) -> list[AccountItem]:
        return [item for item in self.items if item.needs_decision]

    def to_leave(self) -> list[AccountItem]:
        """The undecided items that --leave must name. The offsets in a topic need no name besides the topic's."""
        topics = [item for item in self.undecided() if item.kind is AccountKind.TOPIC]
        return [*topics, *self.leaving({item.key for item in topics}).undecided()]

    def leaving(self, left: Collection[ItemKey]) -> SourceAccount:
        """The account after the operator's decision to leave these items. The groups' offsets in a topic are left with
        the topic."""
        if not left:
            return self
        undecided = {
            item.name
            for item in self.items
            if item.kind is AccountKind.TOPIC and item.account_class is AccountClass.LEFT_BEHIND
            if item.is_selected and item.key not in left
        }

        def decided(item: AccountItem) -> AccountItem:
            if item.account_class is not AccountClass.LEFT_BEHIND:
                return item
            if item.key in left:
                return item._replace(reason=AccountReason.LEFT_AT_FAILOVER, detail=f"--leave {item.label}")
            topics = [topic for topic in item.uncopied_topics if (AccountKind.TOPIC, topic) in left]
            is_decided = topics and undecided.isdisjoint(item.uncopied_topics)
            if item.reason is not AccountReason.TOPICS_LEFT_BEHIND or not is_decided:
                return item
            if item.reads_mirrored_topics:
                return item._replace(reason=item.next_reason)
            return item._replace(reason=AccountReason.TOPICS_EXCLUDED, detail=f"--leave topic:{topics[0]}")

        return self._replace(items=tuple(map(decided, self.items)))
