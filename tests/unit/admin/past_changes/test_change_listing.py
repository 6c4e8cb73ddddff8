"""Which changes are listed, who made them, and how they are folded."""

import pytest

from logctl.admin.journal.history import DONE, JournalledPlan, StepRecord
from logctl.admin.listings.units import iso_time
from logctl.admin.past_changes.authors import authors_of
from logctl.admin.past_changes.folding import folded
from logctl.admin.past_changes.listing import listed_change
from logctl.admin.past_changes.model import ClusterChange, History, Resource
from logctl.admin.past_changes.selection import ChangeFilter

T = 1_800_000_000_000


def retention(old, new, at_s, after_s=None, topic="orders"):
    after_ms = None if after_s is None else T + after_s * 1000
    return ClusterChange("topic", topic, "changed", "retention.ms", old, new, "", T + at_s * 1000, after_ms)


def acl(text, principal="User:ann"):
    return ClusterChange("acl", f"allow {principal} read on {text}", "created", principal=principal, at_ms=T)


@pytest.mark.parametrize(
    ("changes", "state", "is_of_plan"),
    [
        ([retention("1", "2", 0), retention("2", "1", 3), retention("1", "2", 6)], DONE, [True, False, False]),
        ([retention("1", "2", 30)], DONE, [True]),
        ([retention("1", "2", 300), retention("1", "2", 0, topic="other")], DONE, [False, False]),
        ([retention("1", "2", 900, -900)], DONE, [True]),
        ([retention("1", "3", 900, -900)], DONE, [False]),
        ([retention("1", "2", 0)], "failed", [False]),
    ],
)
def test_a_plan_is_the_author_of_the_nearest_change_to_its_value(changes, state, is_of_plan):
    before, after = ({"configs": {"retention.ms": value}} for value in "12")
    wanted = {"kind": "topic", "name": "orders", "before": before, "after": after}
    plan = JournalledPlan("p", {"at": iso_time(T), "plan": {"changes": [wanted]}})
    plan.steps[0] = StepRecord(state)
    assert [author is plan for author in authors_of(changes, [plan])] == is_of_plan


@pytest.mark.parametrize(
    ("change", "wanted", "is_listed"),
    [
        (acl("topic prefix shop."), {"topics": ["shop.orders"]}, True),
        (acl("topic prefix shop.eu"), {"topics": ["shop.*"]}, True),
        (acl("topic prefix shop.eu"), {"topics": ["shop."]}, False),
        (acl("topic *"), {"topics": ["orders"]}, True),
        (acl("group orders"), {"topics": ["orders"]}, False),
        (acl("topic a"), {"principals": ["ann"]}, True),
        (acl("topic a", "User:*"), {"principals": ["User:bob"]}, True),
        (acl("topic a"), {"principals": ["User:bob"]}, False),
        (retention("1", "2", 0), {"principals": ["*"]}, False),
        (retention("1", "2", 0), {"kinds": ["acl"]}, False),
        (retention("1", "2", 90, 0), {"until_ms": T + 1}, True),
        (retention("1", "2", 90), {"until_ms": T + 1}, False),
    ],
)
def test_a_filter_selects_what_concerns_its_names(change, wanted, is_listed):
    assert ChangeFilter(T, **wanted).accepts(change) == is_listed


def test_settings_that_were_unreadable_for_a_time_are_no_change():
    history = History()
    for at_ms, values in enumerate([{"a": "1"}, None, {"a": "1"}, None, {"a": "2"}], 1):
        history.compare({"topic": {"orders": Resource(values, "id")}}, at_ms, at_ms)
    assert [(change.old, change.new) for change in history.changes] == [("1", "2")]


@pytest.mark.parametrize(
    ("absences", "lines"),
    [
        ([(1, 0, 9, "stopped"), (2, 20, 29, "stopped"), (3, 40, 49, "stopped")], 1),
        ([(1, 0, 9, "stopped"), (2, 20, 29, "fenced"), (3, 40, 49, "stopped")], 3),
        ([(1, 0, 25, "stopped"), (2, 20, 29, "stopped")], 2),
        ([(1, 0, 9, "stopped"), (1, 20, 29, "stopped")], 2),
    ],
)
def test_only_orderly_stops_in_turn_are_a_rolling_restart(absences, lines):
    changes = [
        ClusterChange("broker", str(broker), action, new=new, at_ms=T + at_s * 1000)
        for broker, left_s, back_s, how in absences
        for action, at_s, new in (("left", left_s, how), ("returned", back_s, None))
    ]
    changes.sort(key=lambda change: change.at_ms)
    assert len(folded([listed_change(change, None) for change in changes])) == lines


def test_a_bulk_change_is_one_line_and_another_value_stays_apart():
    changes = [retention(None, "2" if number else "9", number, topic=f"t{number}") for number in range(50)]
    assert [line["new"] for line in folded([listed_change(change, None) for change in changes])] == ["9", "2"]
