"""The verdicts of `mirror verify` on group offsets and on the whole source."""

from __future__ import annotations

import pytest

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.services.mirror.admin.verify.groups import missing_after_failover, missing_before_failover
from logctl.services.mirror.admin.verify.tails import CopiedBack
from logctl.services.mirror.admin.verify.verdict import whole_verdict
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.group_records import GroupRecord
from logctl.services.mirror.model.group_rules import GroupTranslation
from logctl.services.mirror.model.offset_map import Accuracy, Translation
from logctl.services.mirror.model.progress import CopyPosition

ORDERS = ("orders", 0)
LEFT = AccountItem(AccountKind.TOPIC, "state", AccountReason.SERVICE_TOPIC, holds_data=True)


def offsets(source, target, **fields):
    """Source offset 110 translates to 10."""
    committed = None if target is None else OffsetAndMetadata(target, "")
    translation = Translation(source - 100, Accuracy.EXACT)
    present = GroupTranslation("billing", ORDERS, ORDERS, source, translation=translation, target=committed)
    return present._replace(**{"is_mirrors": True, "position": CopyPosition(b"", b"", 200, 100), **fields})


@pytest.mark.parametrize(
    ("first", "now", "state"),
    [
        (offsets(110, 10), offsets(110, 10), "copied"),
        (offsets(110, 5), offsets(110, 5), "pending"),
        (offsets(110, None), offsets(120, None), "pending"),
        (offsets(110, 5), offsets(120, 5), "pending"),
        (offsets(110, 5), offsets(110, 8), "pending"),
        (offsets(110, 5), offsets(130, 20), "copied"),
        (offsets(110, 5), offsets(110, 30, is_mirrors=False), "missing"),
        (offsets(110, 5), offsets(110, 5, target_state="Stable"), "missing"),
        (offsets(110, 10), offsets(110, 30, target_state="Stable", is_mirrors=False), "copied"),
        (offsets(110, 5), offsets(110, 5, translation=None), "missing"),
        (offsets(110, None), offsets(110, None, translation=None, position=None), "pending"),
    ],
)
def test_an_offset_before_the_failover(first, now, state):
    missing = missing_before_failover(now, first)
    assert ("copied" if missing is None else "pending" if missing.is_pending else "missing") == state


@pytest.mark.parametrize(
    ("now", "is_moved", "is_missing"),
    [
        (offsets(110, 50), True, False),
        (offsets(110, 2), True, False),
        (offsets(110, None), True, True),
        (offsets(120, 10), True, True),
        (offsets(120, 50), True, False),
        (offsets(110, 2), False, True),
        (offsets(110, 10), False, False),
    ],
)
def test_an_offset_after_the_failover(now, is_moved, is_missing):
    assert (missing_after_failover(now, is_moved, GroupRecord(110)) is not None) == is_missing


@pytest.mark.parametrize(
    ("account", "verdicts", "whole"),
    [
        (SourceAccount(()), ["equal"], "equal"),
        (SourceAccount(()), [], "incomplete"),
        (SourceAccount((LEFT,)), ["equal"], "incomplete"),
        (SourceAccount((LEFT,)), ["differs"], "differs"),
        (SourceAccount((LEFT,)).leaving([LEFT.key]), ["equal"], "equal"),
        (SourceAccount((), {AccountKind.TOPIC: "hidden"}), ["equal"], "partly-compared"),
        (SourceAccount((), {AccountKind.QUOTA: "denied"}), ["equal"], "equal"),
    ],
)
def test_the_whole_is_equal_only_if_nothing_is_missing_or_hidden(account, verdicts, whole):
    assert whole_verdict(account, verdicts) == whole


def test_a_failback_explains_only_the_records_behind_those_that_the_source_had_of_its_own():
    back = CopiedBack(frozenset({"orders", "done"}), frozenset({"done"}), {ORDERS: 13})
    assert [back.own_end(partition, 20) for partition in (ORDERS, ("orders", 1), ("done", 0))] == [13, 20, 0]
