"""The account of a source as text and as JSON. Every command that shows an account uses these functions."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, join_names
from logctl.client.deadline import now_ms
from logctl.common.advice import Command
from logctl.services.mirror.admin.account_listing import AccountCounts, AccountSummary, ListedAccount, ListedAccountItem
from logctl.services.mirror.model.account import AccountClass, AccountItem, AccountKind, AccountReason, SourceAccount

_SHOWN_NAMES: Final = 20
_SHOWN_ACLS: Final = 3
_SHOWN_LINES: Final = 25
_LISTED_ITEMS: Final = 1000
_NOUNS: Final = {kind: kind.value for kind in AccountKind} | {
    AccountKind.ACL: "ACL",
    AccountKind.USER: "SCRAM user",
    AccountKind.SUBJECT: "schema subject",
}
_BY_STATE: Final = "copy them with `state export --kind {}` and `state apply`"
_UNSEEN_DENY: Final = (
    "the source's ACLs cannot be read, so topics or groups that a DENY hides from the user are unknown"
)
_IN_OTHER_TOPICS: Final = "offsets in topics that are not mirrored"
_LABELS: Final[Mapping[AccountReason | None, str]] = {
    AccountReason.NOT_YET: "not copied yet",
    AccountReason.AT_FAILOVER: "added at the failover",
    AccountReason.DIFFERS: "differs",
}
_REASONS: Final[Mapping[AccountReason | tuple[AccountReason, AccountKind], tuple[str, str]]] = {
    AccountReason.INTERNAL: ("internal to Kafka or to a mirror, and valid on one cluster only", ""),
    AccountReason.SERVICE_TOPIC: ("the state of a service", "add the exact name to the mirror's --topic options"),
    AccountReason.LOOP: ("copied from the target cluster, so copying back would be a loop", ""),
    AccountReason.PREFIXED_COPY: (
        "named like a copy from the target cluster, and a mirror with --prefix copies nothing back",
        "to copy records that were written on the source, use a mirror without --prefix, and first delete the mirror "
        "that created the topic",
    ),
    AccountReason.RESERVED_NAME: (
        "patterns do not select console-consumer-* and __*",
        "add the exact name to the mirror's --group options",
    ),
    (AccountReason.TOPICS_LEFT_BEHIND, AccountKind.GROUP): (_IN_OTHER_TOPICS, "mirror these topics too"),
    AccountReason.TOPICS_LEFT_BEHIND: ("no mirrored topic or group is concerned", ""),
    AccountReason.ACTIVE_ON_TARGET: (
        "members on the target cluster, so the source's offsets are not moved",
        "stop the consumers on the target, and delete the group there",
    ),
    AccountReason.NO_OFFSETS: ("no committed offsets", ""),
    AccountReason.OTHER_PROTOCOL: ("no consumer group, and forms again when its members connect to the target", ""),
    (AccountReason.NOT_REQUESTED, AccountKind.ACL): ("the mirror runs without --acls", "add --acls"),
    AccountReason.NOT_REQUESTED: ("the mirror runs without --schemas", "add --schemas"),
    (AccountReason.NOT_SUPPORTED, AccountKind.ACL): (
        "a mirror copies only the ACLs of topics, groups and transactional ids",
        "add them on the target with `acl grant`",
    ),
    AccountReason.NARROWED: (
        "narrowed to the mirrored names, so names that are created later are not covered",
        "after the failover, add the pattern on the target with `acl grant`",
    ),
    AccountReason.AT_FAILOVER: ("held back, so that applications do not write to the target yet", ""),
    AccountReason.DIFFERS: ("the target has another value", "change the target if clients depend on it"),
    (AccountReason.NOT_SUPPORTED, AccountKind.GROUP): ("the target cluster cannot hold the group's offsets", ""),
    (AccountReason.NOT_SUPPORTED, AccountKind.USER): (
        "a cluster does not reveal credentials",
        "set the passwords on the target with `user create`",
    ),
    (AccountReason.NOT_SUPPORTED, AccountKind.QUOTA): ("a mirror copies no quotas", _BY_STATE.format("quotas")),
    AccountReason.AFTER_FAILOVER: ("not copied by the time of the failover", "start a new mirror for these names"),
    AccountReason.HIDDEN: ("hidden by ACLs", "change the ACLs, or exclude the name"),
    AccountReason.UNREAD_DELETED: (
        "has yet to read records that were deleted on the target, and would skip them there",
        "let the group read them on the source first",
    ),
    AccountReason.NOT_YET: ("not found by the mirror's last check of the source", "`logctl mirror run` copies them"),
    (AccountReason.STOPPED, AccountKind.SUBJECT): (
        "conflicts with the target's registry",
        "resolve the conflict, or add --exclude-subject if no mirrored record uses the subject",
    ),
    AccountReason.STOPPED: ("copying has stopped", "`mirror status` shows the remedy"),
    AccountReason.NOT_MOVED: ("the offsets are not on the target", "`mirror groups` shows the cause"),
    AccountReason.UNREADABLE: ("the offsets cannot be read", "the user needs Describe on the group and its topics"),
}


def explanation(item: AccountItem) -> tuple[str, str]:
    """Why an item is left behind, and the remedy, which may be empty."""
    assert item.reason is not None
    problem, advice = _REASONS.get((item.reason, item.kind)) or _REASONS[item.reason]
    if item.reason is AccountReason.SERVICE_TOPIC and item.detail:
        return item.detail, ""
    if item.reason is AccountReason.TOPICS_LEFT_BEHIND and not item.is_selected:
        return problem, ""
    return item.detail or problem, advice


def named_items(items: Sequence[AccountItem], shown: int = _SHOWN_NAMES) -> str:
    """'topics a, b and group c'."""
    phrases = []
    for kind in AccountKind:
        if names := [item.name for item in items if item.kind is kind]:
            limit = min(shown, _SHOWN_ACLS) if kind is AccountKind.ACL else shown
            phrases.append(f"{_NOUNS[kind]}{'s' * (len(names) > 1)} {join_names(names, limit)}")
    return " and ".join(phrases)


def counted_items(items: Sequence[AccountItem]) -> str:
    """'2 topics and 1 group'."""
    return " and ".join(counted(count, _NOUNS[kind]) for kind, count in Counter(item.kind for item in items).items())


def deleted_records(topics: Sequence[AccountItem]) -> str:
    """'up to 12 records'."""
    return f"up to {counted(sum(item.deleted_records for item in topics), 'record')}"


def deletion_sentence(topics: Sequence[AccountItem]) -> str:
    """`topics`: some of `SourceAccount.with_deletions`."""
    cause = " by the copy's retention" if all(item.is_by_retention for item in topics) else ""
    return (
        f"the source cluster has {deleted_records(topics)} of {named_items(topics, 5)} that the target deleted{cause}"
    )


def unseen_deny_warnings(account: SourceAccount) -> list[str]:
    """Empty also if both lists are already called incomplete."""
    is_said = AccountKind.TOPIC in account.unlisted and AccountKind.GROUP in account.unlisted
    return [_UNSEEN_DENY] if account.may_deny and not is_said else []


# -- text --------------------------------------------------------------------------------------------------------------


def account_lines(account: SourceAccount, all_items: str | None) -> list[str]:
    """The counts, then the items that an operator must know of. `all_items`: the command or option that shows every
    item, unless the caller does. The lines contain the source's names unescaped."""
    heading = "account of the source cluster"
    if account.stored_ms is not None:
        heading += f", as the mirror stored it {duration_text(max(0, now_ms() - account.stored_ms))} ago"
    groups = _named_groups(account)
    lines = [
        *_count_lines(account),
        *unseen_deny_warnings(account),
        *(_item_line(*group) for group in groups[:_SHOWN_LINES]),
    ]
    if account.omitted_missing:
        lines.append(f"left behind with data: {account.omitted_missing:,} more, whose names were too many to store")
    limits = (len(items) > (_SHOWN_ACLS if items[0].kind is AccountKind.ACL else _SHOWN_NAMES) for *_, items in groups)
    if all_items and (len(groups) > _SHOWN_LINES or any(limits)):
        lines.append(f"not every name is shown: {all_items} shows all")
    return [f"{heading}:", *(f"  {line}" for line in lines)]


def account_warnings(account: SourceAccount, warned_acls: Collection[str] = ()) -> list[Consequence]:
    """What a failover leaves although no --leave names it: the groups that read mirrored topics and are excluded, the
    topics and groups that cannot be listed, records deleted on the target, narrowed ACLs and differing values.
    `warned_acls` have a warning of their own."""
    unlisted = [
        f"the source cluster may have further {_NOUNS[kind]}s: {account.unlisted[kind]}"
        for kind in (AccountKind.TOPIC, AccountKind.GROUP)
        if kind in account.unlisted
    ]
    warnings = [warning("source-unlisted", text) for text in (*unlisted, *unseen_deny_warnings(account))]
    if topics := account.with_deletions():
        warnings.append(
            warning("copies-lack-deleted", deletion_sentence(topics), topics=[item.name for item in topics])
        )
    excluded = (item for item in account.items if item.reason is AccountReason.RULE and not item.other_mirror)
    if groups := [item for item in excluded if item.reads_mirrored_topics]:
        warnings.append(
            warning(
                "groups-excluded",
                f"offsets in mirrored topics are not moved for {named_items(groups)} ({groups[0].detail}); on the "
                "target cluster, such a group starts as its auto.offset.reset says",
                groups=[item.name for item in groups],
            )
        )
    unwarned = (item for item in account.items if item.name not in warned_acls)
    if narrowed := [item for item in unwarned if item.reason is AccountReason.NARROWED]:
        warnings.append(
            warning(
                "acls-narrowed",
                f"{named_items(narrowed)}: {'; '.join(explanation(narrowed[0]))}",
                acls=[item.name for item in narrowed],
            )
        )
    if differing := [item for item in account.items if item.reason is AccountReason.DIFFERS]:
        warnings.append(
            warning(
                "clusters-differ",
                f"the clusters differ in {named_items(differing)}; {Command('mirror account -o wide')} has the values",
                settings=[item.name for item in differing],
            )
        )
    return warnings


def undecided_warning(account: SourceAccount) -> str:
    """Empty if no item needs a decision."""
    if not (items := account.undecided()):
        return ""
    subject = f"{named_items(items, 5)} {'are' if len(items) > 1 else 'is'}"
    return f"a failover will refuse until {subject} copied, excluded, or named with --leave"


def loss_with_account(records: str, account: SourceAccount) -> str:
    """Complete a count of the mirrored topics' lost records, such as '0 records', with what the count leaves out."""
    missing = (item for item in account.missing() if item.reason is not AccountReason.UNREAD_DELETED)
    items, topics = (
        [item for item in missing if item.needs_decision or item.kind is AccountKind.GROUP],
        account.with_deletions(),
    )
    phrases = [f"the data of {counted_items(items)} left behind"] if items else []
    phrases += [f"{deleted_records(topics)} deleted on the target"] if topics else []
    if phrases:
        return f"{', '.join(phrases)}, and {records} of the mirrored topics{' not yet copied' * bool(topics)}"
    is_partial = AccountKind.TOPIC in account.unlisted or account.omitted_missing > 0
    is_partial |= any(item.reason is AccountReason.LEFT_AT_FAILOVER for item in account.items)
    return f"{records} of the mirrored topics" if is_partial else records


def left_out_sentence(account: SourceAccount) -> str:
    """What a completed failover has not copied, apart from excluded and internal items; empty if nothing."""
    left = [item for item in account.items if item.reason is AccountReason.LEFT_AT_FAILOVER or item.is_missing]
    left = [item for item in left if not item.deleted_records or item.uncopied_topics]
    deleted = f"{deleted_records(topics)} deleted on the target" if (topics := account.with_deletions()) else ""
    others = [
        item
        for item in account.items
        if item.account_class is AccountClass.LEFT_BEHIND and item.kind not in (AccountKind.TOPIC, AccountKind.GROUP)
    ]
    phrases = ", and ".join(filter(None, (named_items(left, 5), deleted, counted_items(others))))
    return f"left on the source cluster: {phrases}" if phrases else ""


def _count_lines(account: SourceAccount) -> Iterator[str]:
    absent: list[str] = []
    unknown: dict[str, list[str]] = {}
    for counts in _counts(account):
        noun, unlisted = f"{_NOUNS[AccountKind(counts['kind'])]}s", counts["unlisted"]
        figures = {
            "copied": counts["copied"],
            "excluded": counts["excluded"],
            "left behind": counts["left_behind"] - counts["internal"],
        }
        if text := ", ".join(f"{count:,} {label}" for label, count in figures.items() if count):
            yield f"{noun}: {text}" + (f"; there may be more: {unlisted}" if unlisted else "")
            if counts["kind"] == AccountKind.SUBJECT.value and counts["excluded"]:
                yield "the ids of excluded subjects stay behind: the target cannot decode copied records that have them"
        else:
            (unknown.setdefault(unlisted, []) if unlisted else absent).append(noun)
    if absent:
        yield f"{', '.join(absent)}: none"
    yield from (f"{', '.join(nouns)}: unknown ({reason})" for reason, nouns in unknown.items())


def _named_groups(account: SourceAccount) -> list[tuple[str, str, list[AccountItem]]]:
    """The items to name, with a label and a sentence for those that share both. Missing items come first."""
    groups: dict[tuple[str, str, AccountKind], list[AccountItem]] = {}
    for item in account.by_importance():
        if item.is_named:
            groups.setdefault((*_label_and_sentence(item), item.kind), []).append(item)
    return [(label, sentence, items) for (label, sentence, _), items in groups.items()]


def _label_and_sentence(item: AccountItem) -> tuple[str, str]:
    if item.other_mirror:
        return f"copied by mirror {item.other_mirror}", f"`mirror verify {item.other_mirror}` compares them"
    if item.deleted_records and item.reason is None and item.kind is AccountKind.TOPIC:
        cause = "the copy's retention" if item.is_by_retention else "a trim or an earlier retention setting"
        return "only on the source", f"deleted on the target by {cause}"
    if item.deleted_records and item.reason is AccountReason.LEFT_AT_FAILOVER:
        return "accepted by the operator", "skips the records that were deleted on the target"
    if item.reason is AccountReason.UNREAD_DELETED:
        return "needs a decision", "; ".join(explanation(item))
    if item.account_class is AccountClass.LEFT_BEHIND:
        contents = "records" if item.kind is AccountKind.TOPIC else "offsets"
        label = _LABELS.get(item.reason, "left behind")
        if item.is_missing:
            label += f", {'with' if item.holds_data else 'perhaps with'} {contents}"
        elif item.kind is AccountKind.TOPIC and item.holds_data is False:
            label += ", empty"
        return label, "; ".join(filter(None, explanation(item)))
    if item.reason is AccountReason.LEFT_AT_FAILOVER:
        return "left by the operator", "named with --leave at the failover"
    if item.reason is AccountReason.RULE:
        return "excluded, with offsets in mirrored topics", item.detail
    return "moved in part" if item.reason is None else "excluded", _IN_OTHER_TOPICS


def _item_line(label: str, sentence: str, items: Sequence[AccountItem]) -> str:
    topics = sorted({topic for item in items for topic in item.uncopied_topics})
    if items[0].deleted_records and items[0].reason is None and items[0].kind is AccountKind.TOPIC:
        label += f", {deleted_records(items)}"
    return f"{label}: {named_items(items)}: {sentence}" + (f" (not copied: {join_names(topics, 5)})" if topics else "")


# -- JSON --------------------------------------------------------------------------------------------------------------


def account_summary(account: SourceAccount, mirror: str) -> AccountSummary:
    missing = len(account.missing()) + account.omitted_missing
    return AccountSummary(
        mirror=mirror,
        stored_ms=account.stored_ms,
        counts=_counts(account),
        missing=missing,
        pattern_warnings=list(account.pattern_warnings),
    )


def account_document(account: SourceAccount, mirror: str, *, has_all_items: bool = False) -> ListedAccount:
    items = (
        account.items if has_all_items else [item for item in account.by_importance() if item.is_named][:_LISTED_ITEMS]
    )
    return {**account_summary(account, mirror), "items": list(map(listed_item, items))}


def _counts(account: SourceAccount) -> list[AccountCounts]:
    """Count each kind. Only settings that differ are items, so settings have no row while all are equal."""
    counts = account.counts()
    internal = Counter(item.kind for item in account.items if item.reason is AccountReason.INTERNAL)
    return [
        AccountCounts(
            kind=kind.value,
            copied=counts[kind, AccountClass.COPIED],
            excluded=counts[kind, AccountClass.EXCLUDED],
            left_behind=counts[kind, AccountClass.LEFT_BEHIND],
            internal=internal[kind],
            unlisted=account.unlisted.get(kind),
        )
        for kind in AccountKind
        if kind is not AccountKind.SETTING or counts[kind, AccountClass.LEFT_BEHIND] or kind in account.unlisted
    ]


def listed_item(item: AccountItem) -> ListedAccountItem:
    problem, advice = explanation(item) if item.account_class is AccountClass.LEFT_BEHIND else ("", "")
    return ListedAccountItem(
        kind=item.kind.value,
        name=item.name,
        status=item.account_class.value,
        reason=None if item.reason is None else item.reason.value,
        rule=item.detail if item.account_class is AccountClass.EXCLUDED else None,
        problem=problem or None,
        advice=advice or None,
        is_selected=item.is_selected,
        holds_data=item.holds_data,
        needs_decision=item.needs_decision,
        group_type=item.group_type,
        uncopied_topics=list(item.uncopied_topics),
        deleted_records=item.deleted_records,
        other_mirror=item.other_mirror,
    )
