"""Which journalled changes the history of a group shows."""

import pytest

from logctl.admin.journal.history import JournalledPlan
from logctl.admin.timeline.changes import group_filter, related_changes, resource_filter


def is_shown(kind, name, outcome="done", steps=(), is_related=None, before=None, **past):
    document = {"changes": [{"kind": kind, "name": name, "before": before}], "steps": steps}
    record = JournalledPlan("id", {"at": "1970-01-01T00:00:05Z", "plan": document})
    record.outcome = outcome
    return any(related_changes([record], is_related or group_filter("billing", ["orders"], ["app"]), **past))


@pytest.mark.parametrize(
    ("kind", "related", "unrelated"),
    [
        ("acl", "allow User:a read on topic orders", "allow User:a read on topic _logctl_state"),
        ("acl", "deny User:a all on group prefix bill from ::1", "deny User:a all on group bill"),
        ("acl", "deny User:a describe on topic *", "allow User:a describe on topic *"),
        ("acl", "deny User:a write on transactional-id t", "allow User:a write on transactional-id t"),
        ("replicas", "orders:0", "other:0"),
        ("compaction", "orders", "prices"),
        ("records", "of topic orders", "of topic other"),
        ("open-transaction", "orders-0@7", "orders-eu-0@7"),
        ("quota", "client-id=app", "client-id=other"),
    ],
)
def test_changes_of_other_resources_are_left_out(kind, related, unrelated):
    assert is_shown(kind, related)
    assert not is_shown(kind, unrelated)


@pytest.mark.parametrize("group", ["billing", "other"])
def test_the_removal_of_a_member_concerns_only_its_group(group):
    steps = [{"action": "member.remove", "arguments": {"group": group}}]
    assert is_shown("member", f"a client of group x of group {group}", steps=steps) == (group == "billing")


@pytest.mark.parametrize(("topics", "shown"), [(["tips"], False), (["orders", "tips"], True), ([], False)])
def test_a_terminated_transaction_concerns_the_topics_that_it_wrote(topics, shown):
    assert is_shown("transaction", "pay", before={"topics": topics}) == shown
    assert (
        is_shown("transaction", "pay", before={"topics": topics}, is_related=resource_filter({"topic orders"})) == shown
    )


def test_a_transaction_that_was_journalled_without_its_topics_may_concern_any_group():
    assert is_shown("transaction", "pay", before={"open": True})


def test_the_offsets_of_another_group_in_a_transaction_are_left_out():
    assert not is_shown("transaction", "pay", before={"topics": ["__consumer_offsets", "tips"]})


def test_a_refused_change_is_left_out():
    assert not is_shown("topic", "orders", "failed")
    assert not is_shown("broker", "1", "failed")


@pytest.mark.parametrize(("at_ms", "is_earlier"), [(4000, True), (6000, False)])
def test_acls_before_a_group_began_are_left_out(at_ms, is_earlier):
    assert is_shown("acl", "allow User:a read on group *", begin_ms=at_ms) == is_earlier


@pytest.mark.parametrize(
    ("kind", "name", "for_group", "for_topic"),
    [
        ("backup-point", "new", False, False),
        ("a-later-kind", "orders", False, False),
        ("quota", "client-id=app", True, False),
        ("quota", "user=ana", True, False),
        ("all", "brokers", True, True),
    ],
)
def test_only_changes_of_brokers_concern_every_history(kind, name, for_group, for_topic):
    assert is_shown(kind, name) == for_group
    assert is_shown(kind, name, is_related=resource_filter({"topic orders"})) == for_topic
