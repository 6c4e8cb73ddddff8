"""What a mirror stores of its account in the control topic. Mirrors of earlier releases have none of these records.

account          the counts, and the items that reports name, for a source that is lost
left/KIND/NAME   an item that `mirror failover --leave` has named; in force only once the mirror has failed over
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Collection
from typing import Any, Final

from logctl.services.mirror.model.account import (
    AccountClass,
    AccountItem,
    AccountKind,
    AccountReason,
    ItemKey,
    SourceAccount,
)
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading

_KEY: Final = "account"
_LEFT: Final = "left/"
_MAX_ITEM_BYTES: Final = 256 << 10
_MAX_OTHER_ITEMS: Final = 500
_MAX_PATTERN_WARNINGS: Final = 100


def account_entries(control: MirrorControl, account: SourceAccount, time_ms: int) -> list[ControlEntry]:
    """The entry that stores the account; none if the stored account is the same. The limit of the record's size
    omits the least important items."""
    rows: list[AccountItem] = []
    size_bytes = 0
    omitted, omitted_missing = Counter(account.omitted), account.omitted_missing
    for item in account.by_importance():
        is_stored = item.is_missing or item.deleted_records > 0 or item.reason is AccountReason.INTERNAL
        is_stored |= item.is_named and len(rows) < _MAX_OTHER_ITEMS
        size_bytes += len(json.dumps(item)) if is_stored else 0
        if is_stored and size_bytes <= _MAX_ITEM_BYTES:
            rows.append(item)
        else:
            omitted[item.kind, item.account_class] += 1
            omitted_missing += item.is_missing
    fields = {
        "items": rows,
        "unlisted": dict(sorted(account.unlisted.items())),
        "omitted": sorted((*key, count) for key, count in omitted.items()),
        "omitted_missing": omitted_missing,
        "pattern_warnings": account.pattern_warnings[:_MAX_PATTERN_WARNINGS],
        "may_deny": account.may_deny,
    }
    if _KEY in control.records:
        with reading(control.name, _KEY):
            if control.records[_KEY] == encode(fields | {"stored_ms": decode(control.records[_KEY])["stored_ms"]}):
                return []
    return [(_KEY, encode(fields | {"stored_ms": time_ms}))]


def stored_account(control: MirrorControl) -> SourceAccount | None:
    """The account as the mirror or its failover has stored it last. The groups that the failover has moved since
    count as copied."""
    if _KEY not in control.records:
        return None
    with reading(control.name, _KEY):
        fields = decode(control.records[_KEY])
        order = list(AccountKind)
        items = sorted(map(_item, fields["items"]), key=lambda item: (order.index(item.kind), item.name))
        return SourceAccount(
            tuple(_after_failover(item, control.phase.groups) for item in items),
            {AccountKind(kind): sentence for kind, sentence in fields["unlisted"].items()},
            int(fields["stored_ms"]),
            {(AccountKind(kind), AccountClass(name)): int(count) for kind, name, count in fields["omitted"]},
            int(fields["omitted_missing"]),
            tuple(fields.get("pattern_warnings", ())),
            bool(fields.get("may_deny")),
        )


def _after_failover(item: AccountItem, moved_groups: Collection[str]) -> AccountItem:
    if item.kind is not AccountKind.GROUP or item.name not in moved_groups:
        return item
    return item._replace(reason=None, detail="") if item.is_outstanding else item._replace(next_reason=None)


def _item(row: list[Any]) -> AccountItem:
    item = AccountItem(*row[: len(AccountItem._fields)])
    return item._replace(
        kind=AccountKind(item.kind),
        reason=item.reason and AccountReason(item.reason),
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
