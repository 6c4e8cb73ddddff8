"""Which machine gets a vote, and when a node loses the vote of its former directory."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.voters import QUORUM, rack_warnings, successor
from logctl.admin.remote import machine_decommission, votes
from logctl.client.deadline import Deadline
from logctl.client.routing import ClusterBroker
from logctl.common.errors import OperationFailed


def brokers(racks):
    """Return the brokers 1, 2, ... with a letter for each rack. `-` is no rack."""
    return {node: ClusterBroker(node, None, rack.strip("-") or None) for node, rack in enumerate(racks, 1)}


def quorum(controllers):
    """Return the voters 1 to 3, and the observers 4 and 5."""
    observers = [
        {
            "node_id": node,
            "alive": True,
            "listeners": ["C://h:1"] * (node in controllers),
            "directory_id": "d",
            "behind_ms": 0,
        }
        for node in (4, 5)
    ]
    return {"voters": dict.fromkeys("123"), "observers": observers}


@pytest.mark.parametrize(("racks", "chosen"), [("abcab", 5), ("abcba", 4), ("abcaa", 4), ("-----", 4)])
def test_the_successor_is_in_the_rack_with_the_fewest_voters(racks, chosen):
    assert successor(quorum({4, 5}), 2, brokers(racks))["node_id"] == chosen


@pytest.mark.parametrize(
    ("racks", "controllers", "spares"),
    [("abcab", (), ["k5", "k4"]), ("abcab", (4,), ["k5"]), ("abcab", (5,), []), ("-----", (4,), [])],
)
def test_a_spare_is_restarted_only_for_a_better_rack(monkeypatch, racks, controllers, spares):
    seen = Snapshot("cluster", brokers=brokers(racks), states={QUORUM: quorum(controllers)})
    fix_results(monkeypatch, machine_decommission, observe=None, _with_present_roles=seen)
    hosts = {f"k{node}": RemoteHost(f"k{node}", "h", node_id=node) for node in range(1, 6)}
    found = SimpleNamespace(installed=lambda: {name: {"process.roles": "broker"} for name in hosts})
    site = SimpleNamespace(hosts=hosts, voters=dict.fromkeys((1, 2, 3)), found=found)
    assert machine_decommission._spares(None, site, hosts["k2"]) == spares


@pytest.mark.parametrize(
    ("racks", "voters", "warns"),
    [("abca", (1, 3, 4), True), ("abca", (1, 2, 3), False), ("aba", (1, 2, 3), False), ("abc", (1,), False)],
)
def test_a_rack_with_a_majority_is_named_where_three_racks_exist(racks, voters, warns):
    assert bool(rack_warnings(voters, brokers(racks))) == warns


def test_a_node_that_does_not_follow_the_quorum_keeps_its_former_vote(monkeypatch):
    removed = []
    identity = {"node_id": 3, "directory_id": "new", "listeners": []}
    seen = SimpleNamespace(voters=[SimpleNamespace(node_id=3, directory_id="old")], observers=[])
    fix_results(monkeypatch, votes, _identity=identity, describe_quorum=seen)
    monkeypatch.setattr(votes, "remove_voter", lambda *arguments: removed.append(arguments) or {})
    with pytest.raises(OperationFailed, match="does not follow the quorum"):
        votes.add_vote(offline_session().until(Deadline(0.01)), {"node": "k3", "listeners": []}, False)
    assert removed == []


def test_a_node_that_follows_the_quorum_exchanges_its_former_vote(monkeypatch):
    seen = SimpleNamespace(voters=[SimpleNamespace(node_id=3, directory_id="old")])

    def add_voter(session, voter, dry):
        seen.voters.append(SimpleNamespace(**voter))
        return {}

    identity = {"node_id": 3, "directory_id": "new", "listeners": []}
    fix_results(monkeypatch, votes, _identity=identity, describe_quorum=seen, _is_observer=True)
    fix_results(monkeypatch, votes.Backoff, pause=None)
    monkeypatch.setattr(votes, "remove_voter", lambda *_: seen.voters.clear() or {})
    monkeypatch.setattr(votes, "add_voter", add_voter)
    votes.add_vote(offline_session(), {"node": "k3", "listeners": []}, False)
    assert [voter.directory_id for voter in seen.voters] == ["new"]


def test_the_only_voter_gets_no_successor():
    assert successor(quorum({4, 5}) | {"voters": {"1": None}}, 1, brokers("abcab")) is None
