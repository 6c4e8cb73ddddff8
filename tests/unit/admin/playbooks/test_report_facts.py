"""The fields of `known_causes` that reports use."""

import pytest

from logctl.admin.health.causes.listing import cause_summary, repeats_finding
from logctl.admin.health.causes.model import cause


@pytest.mark.parametrize(
    ("detail", "summary"),
    [
        ("", "Group g has no members"),
        ("no members, 5 unread", "no members, 5 unread"),
        ("5 unread", "Group g has no members; 5 unread"),
    ],
)
def test_a_summary_says_nothing_twice(detail, summary):
    assert cause_summary(cause("group-stopped", "info", "group g", "Group g has no members", detail)) == summary


@pytest.mark.parametrize(
    ("kind", "detail", "effects", "repeats"),
    [
        ("other", "topic a: a log is damaged", [], True),
        ("broker-down", "3 partitions are offline", ["a log is damaged"], False),
        ("throttle-left", "a throttle is set", ["no reassignment is running"], True),
        ("throttle-left", "a default quota is set", [], False),
    ],
)
def test_a_cause_that_says_more_than_the_findings_is_no_repetition(kind, detail, effects, repeats):
    found = cause(kind, "warning", "cluster", "Title", detail, effects=effects)
    assert repeats_finding(found, [{"sentence": "a log is damaged"}]) is repeats
