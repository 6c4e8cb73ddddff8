"""Which handovers of a partition to another broker delete records."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.topic_transition import TopicState
from logctl.admin.effects import receiving_brokers
from logctl.admin.effects.receiving_brokers import handover_warnings

USUAL = {"retention.ms": "9000", "retention.bytes": "-1", "cleanup.policy": "delete"}


@pytest.mark.parametrize(
    ("of_receiver", "own", "expected"),
    [
        ({}, {}, []),
        ({"retention.ms": "7000"}, {}, ["log.retention.ms"]),
        ({"retention.ms": "-1"}, {}, []),
        ({"retention.ms": "7000"}, {"retention.ms": "9000"}, []),
        ({"retention.ms": "7000"}, {"cleanup.policy": "compact"}, []),
        ({"retention.bytes": "5"}, {}, ["log.retention.bytes"]),
        ({"cleanup.policy": "compact"}, {}, ["log.cleanup.policy"]),
    ],
)
def test_only_a_lower_inherited_limit_warns(of_receiver, own, expected):
    defaults = {
        broker: {name: {"static": value} for name, value in values.items()}
        for broker, values in {1: USUAL, 2: USUAL | of_receiver, 3: {}}.items()
    }
    topics = {"t": TopicState("t", own=own)}
    reader = SimpleNamespace(running=[1, 2, 3], defaults=lambda _: defaults, load=lambda *_: None, topics=topics)
    warnings = handover_warnings({("t", 1, 1), ("t", 1, 2), ("t", 1, 3)}, reader)
    assert [warning.fields["setting"] for warning in warnings] == expected


@pytest.fixture
def unequal_brokers(monkeypatch):
    """Broker 2 keeps the records of topic t for a shorter time than brokers 1 and 3."""
    defaults = {broker: {"retention.ms": {"static": "7000" if broker == 2 else "9000"}} for broker in (1, 2, 3)}
    topics = {"t": TopicState("t", own={"cleanup.policy": "delete"})}
    reader = SimpleNamespace(running=[1, 2, 3], defaults=lambda _: defaults, load=lambda *_: None, topics=topics)
    fix_results(monkeypatch, receiving_brokers, TopicReader=reader)


@pytest.mark.usefixtures("unequal_brokers")
@pytest.mark.parametrize(
    ("before", "after", "leader", "warned"),
    [((1,), (1, 2), 1, [2]), ((1, 2), (2, 1), 1, [2]), ((1, 2), (1, 2, 3), 1, []), ((1,), (1, 2), None, [])],
)
def test_a_move_warns_of_new_replicas_and_of_the_preferred_leader(monkeypatch, before, after, leader, warned):
    move, now = SimpleNamespace(place=("t", 0), before=before, after=after), SimpleNamespace(leader=leader)
    fix_results(monkeypatch, receiving_brokers, grid_moves=[move], partitions_now=({move.place: now}, None))
    found = receiving_brokers.moved_retention_consequences(Plan(""), fixed_session())
    assert [warning.fields["broker"] for warning in found] == warned


@pytest.mark.usefixtures("unequal_brokers")
def test_an_election_warns_only_of_a_handover_between_two_leaders():
    one, two = {"leader": 1}, {"leader": 2}
    others = [
        Change(Resource("partition", "t:1"), *states)
        for states in ((None, two), (one, None), ({"id": 1}, two), (one, {"id": 1}))
    ]
    others += [Change(Resource("partition", "deleted:0"), one, two), Change(Resource("quorum", "t:0"), one, two)]
    for changes, warned in ((others, []), ([*others, Change(Resource("partition", "t:0"), one, two)], [["t"]])):
        found = receiving_brokers.elected_retention_consequences(Plan("", tuple(changes)), fixed_session())
        assert [warning.fields["topics"] for warning in found] == warned
