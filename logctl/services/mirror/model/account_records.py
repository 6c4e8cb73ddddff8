"""What a mirror stores of its account in the control topic. Mirrors of earlier releases have none of these records.

account          the counts, and the items that reports name, for a source that is lost
left/KIND/NAME   an item that `mirror failover --leave` has named; in force only once the mirror has failed over

Settings, and items with a reason from the comparison of both clusters, are in the fields `compared_items`,
`settings_unlisted` and `settings_omitted`. `omitted` also counts the compared items.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection
from typing import Any, Final

from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.account import (
    AccountClass,
    AccountItem,
    AccountKind,
    AccountReason,
    ItemKey,
    SourceAccount,
)
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorControl
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading

_KEY: Final = "account"
_LEFT: Final = "left/"
_ITEM: Final = StoredFields(
    AccountItem,
    "kind name reason detail is_selected holds_data group_type uncopied_topics reads_mirrored_topics next_reason "
    "deleted_records is_by_retention other_mirror holds_schemas",
)
_COMPARED: Final = (AccountReason.DIFFERS, AccountReason.NARROWED, AccountReason.AT_FAILOVER)
_FORMER_REASONS: Final[dict[str, str]] = {"earlier_release": AccountReason.NOT_YET}
_SETTINGS: Final = AccountKind.SETTING, AccountClass.LEFT_BEHIND
_MAX_ITEM_BYTES: Final = 256 << 10
"""The stored account has all counts, but names its items only up to this size."""
_MAX_OTHER_ITEMS: Final = 500
_MAX_PATTERN_WARNINGS: Final = 100


def account_entries(control: MirrorControl, account: SourceAccount, time_ms: int) -> list[ControlEntry]:
    """The entry that stores the account; none if the stored account is the same. The limit of the record's size
    omits the least important items."""
    rows: list[AccountItem] = []
    size_bytes = omitted_held_back = 0
    omitted, omitted_missing = Counter(account.omitted), account.omitted_missing
    for item in account.by_importance():
        is_stored = item.is_missing or item.deleted_records > 0 or item.reason is AccountReason.INTERNAL
        is_stored |= item.is_copied_as_schemas or (item.is_named and len(rows) < _MAX_OTHER_ITEMS)
        size_bytes += len(json.dumps(_ITEM.values(item))) if is_stored else 0
        if is_stored and size_bytes <= _MAX_ITEM_BYTES:
            rows.append(item)
        else:
            omitted[item.kind, item.account_class] += 1
            omitted_missing += item.is_missing
            omitted_held_back += item.reason is AccountReason.AT_FAILOVER
    compared = list(filter(_is_compared, rows))
    omitted.update((item.kind, item.account_class) for item in compared)
    fields = {
        "items": [_ITEM.values(item) for item in rows if not _is_compared(item)],
        "compared_items": list(map(_ITEM.values, compared)),
        "unlisted": {kind: text for kind, text in sorted(account.unlisted.items()) if kind is not AccountKind.SETTING},
        "settings_unlisted": account.unlisted.get(AccountKind.SETTING),
        "omitted": sorted((*key, count) for key, count in omitted.items() if key != _SETTINGS),
        "settings_omitted": omitted[_SETTINGS],
        "omitted_missing": omitted_missing,
        "omitted_held_back": omitted_held_back,
        "pattern_warnings": account.pattern_warnings[:_MAX_PATTERN_WARNINGS],
        "may_deny": account.may_deny,
    }
    if _KEY in control.records:
        with reading(control.name, _KEY):
            if control.records[_KEY] == encode(fields | {"stored_ms": decode(control.records[_KEY])["stored_ms"]}):
                return []
    return [(_KEY, encode(fields | {"stored_ms": time_ms}))]


def _is_compared(item: AccountItem) -> bool:
    return item.kind is AccountKind.SETTING or item.reason in _COMPARED


def stored_account(control: MirrorControl) -> SourceAccount | None:
    """The account as the mirror or its failover has stored it last. The groups that the failover has moved since,
    and the ACLs that it has seen on the target, count as copied."""
    if _KEY not in control.records:
        return None
    with reading(control.name, _KEY):
        fields = decode(control.records[_KEY])
        order = list(AccountKind)
        compared = list(map(_item, fields.get("compared_items", ())))
        items = sorted((*map(_item, fields["items"]), *compared), key=lambda item: (order.index(item.kind), item.name))
        omitted = Counter(
            {(AccountKind(kind), AccountClass(name)): int(count) for kind, name, count in fields["omitted"]}
        )
        omitted[_SETTINGS] = int(fields.get("settings_omitted", 0))
        omitted.subtract((item.kind, item.account_class) for item in compared)
        unlisted = fields["unlisted"] | {AccountKind.SETTING: fields.get("settings_unlisted")}
        if COMPLETE_KEY in control.records:
            items = [item._replace(reason=None) if item.reason is AccountReason.AT_FAILOVER else item for item in items]
            granted = int(fields.get("omitted_held_back", 0))
            omitted[AccountKind.ACL, AccountClass.LEFT_BEHIND] -= granted
            omitted[AccountKind.ACL, AccountClass.COPIED] += granted
        return SourceAccount(
            tuple(_after_failover(item, control.phase.groups) for item in items),
            {AccountKind(kind): sentence for kind, sentence in unlisted.items() if sentence is not None},
            int(fields["stored_ms"]),
            +omitted,
            int(fields["omitted_missing"]),
            tuple(fields.get("pattern_warnings", ())),
            bool(fields.get("may_deny")),
        )


def _after_failover(item: AccountItem, moved_groups: Collection[str]) -> AccountItem:
    if item.kind is not AccountKind.GROUP or item.name not in moved_groups:
        return item
    return item._replace(reason=None, detail="") if item.is_outstanding else item._replace(next_reason=None)


def _item(row: list[Any]) -> AccountItem:
    item = _ITEM.read(row)
    return item._replace(
        kind=AccountKind(item.kind),
        reason=item.reason and AccountReason(_FORMER_REASONS.get(item.reason, item.reason)),
        uncopied_topics=tuple(item.uncopied_topics),
        next_reason=item.next_reason and AccountReason(item.next_reason),
    )


def left_items(control: MirrorControl) -> set[ItemKey]:
    """The items that the operator has left at the failover."""
    return _stored_left(control) if control.phase.is_failed_over else set()


def left_entries(control: MirrorControl, left: Collection[ItemKey]) -> list[ControlEntry]:
    """The entries that replace the decisions of an earlier failover, which was rolled back or interrupted."""
    stored = _stored_left(control)
    values = dict.fromkeys(stored.difference(left)) | dict.fromkeys(set(left) - stored, encode({}))
    return [(f"{_LEFT}{kind}/{name}", values[kind, name]) for kind, name in sorted(values)]


def _stored_left(control: MirrorControl) -> set[ItemKey]:
    with reading(control.name, "left"):
        return {(AccountKind(kind), name) for kind, name in (key.split("/", 1) for key in control.with_prefix(_LEFT))}
