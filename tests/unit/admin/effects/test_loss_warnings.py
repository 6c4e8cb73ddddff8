"""When a preview estimates or warns of a loss of records."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.consequence import Severity, note
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.topic_transition import TopicState, TopicTransition
from logctl.admin.effects import compaction, deletions, receiving_brokers, retention
from logctl.client.admin.configs import Entity

MS, POLICY = "retention.ms", "cleanup.policy"
SESSION = SimpleNamespace(cluster=None, deadline=None)


@pytest.mark.parametrize(
    ("policy", "edits", "limits"),
    [
        ("delete", {MS: "5"}, {"t": {MS: 5}}),
        ("delete", {"segment.ms": "5"}, {}),
        ("delete", {POLICY: "compact,delete"}, {}),
        ("compact", {POLICY: "compact,delete"}, {"t": {MS: 100}}),
    ],
)
def test_a_limit_is_estimated_if_it_changes_or_the_topic_begins_to_delete(policy, edits, limits):
    before = TopicState("t", 1, 1, {0: (1,)}, {}, {POLICY: policy, MS: "100", "retention.bytes": "-1"})
    transition = TopicTransition(before, before._replace(own=edits), Entity("topic", "t"), frozenset(edits))
    assert retention._new_limits([transition], "") == limits


@pytest.mark.parametrize(
    ("span", "doubt", "severity"),
    [
        ((0, 0), "denied", Severity.NOTE),
        ((5, 5), "", Severity.WARNING),
        ((0, 5), "", Severity.NOTE),
        ((0, 5), "denied", Severity.WARNING),
    ],
)
def test_a_deletion_warns_if_the_topic_was_emptied_or_its_readers_are_unknown(span, doubt, severity):
    unread = SimpleNamespace(counts={}, doubt=doubt, fields={})
    positions = SimpleNamespace(
        unread_in=lambda *_: unread, members_by_group=lambda _: {}, readers=lambda _: [], doubt=doubt
    )
    spans = {("t", 0): span, ("t", 1): (0, 0)}
    assert deletions._deleted_topic("t", 0, "", spans, positions, {}, None, 5).severity is severity


WAIT = note("compaction-waits", "records wait")


@pytest.mark.parametrize(
    ("records", "keyless", "holds_all", "is_trigger", "expected"),
    [
        (5, 0, None, True, {"compaction-removes": Severity.NOTE}),
        (5, 1, None, True, {"keyless-records-compacted": Severity.WARNING, "compaction-removes": Severity.NOTE}),
        (0, 1, None, False, {"keyless-records": Severity.WARNING}),
        (5, 0, WAIT, True, {"compaction-waits": Severity.WARNING}),
        (5, 0, WAIT, False, {"compaction-waits": Severity.NOTE}),
    ],
)
def test_compaction_warns_of_records_without_a_key_and_of_a_trigger_in_vain(
    monkeypatch, records, keyless, holds_all, is_trigger, expected
):
    sample = SimpleNamespace(records=records, keyless=keyless, superseded=0)
    fix_results(monkeypatch, compaction, sample_keys=sample, _held=([], holds_all))
    found = compaction._removable(SESSION, [("t", 0)], {}, is_trigger=is_trigger)
    assert {one.kind: one.severity for one in found} == expected


@pytest.mark.parametrize(
    ("before", "after", "own", "warned"),
    [(1, 2, {}, [2]), (2, 1, {}, []), (1, 2, {MS: "70"}, []), (None, 2, {}, [])],
)
def test_an_election_warns_of_a_new_leader_whose_default_keeps_fewer_records(monkeypatch, before, after, own, warned):
    defaults = {node: {MS: {"broker": ms}, POLICY: {"broker": "delete"}} for node, ms in ((1, "100"), (2, "50"))}
    topics = {"t": TopicState("t", 1, 2, {0: (1, 2)}, own)}
    reader = SimpleNamespace(running=(1, 2), defaults=lambda _: defaults, load=lambda *_: None, topics=topics)
    fix_results(monkeypatch, receiving_brokers, TopicReader=reader)
    plan = Plan("", (Change(Resource("partition", "t:0"), {"leader": before}, {"leader": after}),))
    assert [one.fields["broker"] for one in receiving_brokers.elected_retention_consequences(plan, SESSION)] == warned
