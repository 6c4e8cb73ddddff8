"""A node leaves for good: where its replicas go, in which order, and when it may not."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster
from support.sessions import session_of

from logctl.admin.changes.snapshot import Partition, Resource, Snapshot, Topic
from logctl.admin.changes.state_check import remaining
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.undo import UndoPlan
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.held import held_by
from logctl.admin.moves.leftovers import UNCLAIMED
from logctl.admin.moves.limits import MoveLimits, pace_of
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.throttles import RATES, REPLICAS
from logctl.admin.nodes.decommission import Decommission, LocalNodeFolder, forget_broker, set_aside
from logctl.admin.nodes.voters import KRAFT_VERSION, QUORUM, voter
from logctl.client.admin.configs import Entity
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, ClusterBroker
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.local import local_cluster
from logctl.wire.messages.unregister_broker import UnregisterBrokerResponse

[WHERE] = parse_addresses("far:9092")


def partition(number: int, *replicas: int, leader: int | None = -1) -> Partition:
    return Partition(number, replicas[0] if leader == -1 else leader, 0, replicas, replicas, ())


def topic(name: str, *partitions: Partition) -> Topic:
    return Topic(name, bytes(16), False, partitions)


def snapshot(
    *topics: Topic,
    alive: dict[int, str | None] | None = None,
    votes: bool = False,
    here: bool | None = None,
    moving: dict[str, Any] | None = None,
    level: int = 1,
) -> Snapshot:
    """Node 4 is the one that leaves. `alive`: brokers with their racks; `here`: is its directory a node's?"""
    racks: dict[int, str | None] = dict.fromkeys((1, 2, 3, 4)) if alive is None else alive
    brokers = {node: ClusterBroker(node, WHERE, rack) for node, rack in racks.items()}
    voters = {str(node): {"directory_id": f"dir-{node}", "alive": True} for node in (1, 2, 3, *((4,) if votes else ()))}
    states: dict[Resource, Any] = {
        MOVES: moving or {},
        Resource("broker", "4"): {"host": "far", "port": 9092, "rack": None, "fenced": 4 not in brokers},
        QUORUM: {"leader": 1, "voters": voters, "observers": []},
        voter(4): {"directory_id": "dir-4", "listeners": ["CONTROLLER://far:9093"]} if votes else None,
        KRAFT_VERSION: {"level": level, "lowest": 0, "highest": 1},
    }
    if here is not None:
        states[Resource("node", "/data/node-4")] = {"in_use": here}
    return Snapshot("cluster", brokers, {one.name: one for one in topics}, states=states)


HERE = LocalNodeFolder("/data/node-4", "/data")


def where(seen: Snapshot) -> dict[str, tuple[int, ...]]:
    found = MoveGoal(drain=(4,)).targets(seen)[0]
    return {f"{one.place[0]}:{one.place[1]}": one.replicas for one in found}


# -- where replicas go -------------------------------------------------------------------------------------------------


def test_each_is_replaced_in_its_place_by_the_broker_that_holds_the_fewest() -> None:
    seen = snapshot(topic("a", partition(0, 4, 1), partition(1, 1, 4), partition(2, 1, 2), partition(3, 2, 4)))
    # before: 1 has three, 2 two, 3 none
    assert where(seen) == {"a:0": (3, 1), "a:1": (1, 3), "a:3": (2, 3)}


def test_what_the_plan_has_given_already_counts() -> None:
    seen = snapshot(topic("a", *(partition(number, 4) for number in range(6))))
    assert sorted(where(seen).values()) == [(1,), (1,), (2,), (2,), (3,), (3,)]


def test_a_rack_that_none_of_the_others_is_in_comes_first() -> None:
    racks: dict[int, str | None] = {1: "x", 2: "x", 3: "y", 4: "y"}
    busy = [partition(number, 3) for number in range(1, 9)]
    assert where(snapshot(topic("a", partition(0, 1, 4), *busy), alive=racks)) == {"a:0": (1, 3)}


def test_brokers_that_are_gone_get_nothing() -> None:
    assert where(snapshot(topic("a", partition(0, 4, 1)), alive={1: None, 2: None, 4: None})) == {"a:0": (2, 1)}


def test_too_few_brokers_are_reported_with_the_topic() -> None:
    seen = snapshot(topic("a", partition(0, 1, 2, 3, 4)), topic("b", partition(0, 4)))
    with pytest.raises(Declined, match=r"brokers for topic a \(4 replicas\): only 3 brokers can") as refused:
        where(seen)
    assert "lower the replication factor" in refused.value.hint


def test_a_partition_without_a_leader_cannot_be_copied() -> None:
    with pytest.raises(Declined, match="1 partition without a leader cannot be copied to other brokers: a:0"):
        where(snapshot(topic("a", partition(0, 4, leader=None))))


def test_moves_under_way_are_taken_as_they_will_end() -> None:
    leaving = {"a:0": {"adding": [3], "removing": [4]}}
    seen = snapshot(topic("a", partition(0, 1, 3, 4)), moving=leaving)
    assert where(seen) == {"a:0": (1, 3)}
    assert [one.settled for one in held_by(4, seen)] == [(1, 4)]
    coming = {"a:0": {"adding": [4], "removing": [3]}}
    assert where(snapshot(topic("a", partition(0, 1, 4, 3)), moving=coming)) == {"a:0": (1, 2)}


# -- the plan ----------------------------------------------------------------------------------------------------------


def test_what_holds_replicas_stays_unless_they_are_drained() -> None:
    seen = snapshot(topic("a", partition(0, 4), partition(1, 4)), topic("b", partition(0, 4)))
    with pytest.raises(Declined, match=r"node 4 holds 3 replicas of 2 topics: a \(2\), b \(1\)") as refused:
        Decommission(4).plan(seen)
    assert "--drain" in refused.value.hint


def test_a_node_of_this_machine_goes_in_order() -> None:
    plan = Decommission(4, True, HERE).plan(snapshot(topic("a", partition(0, 1, 4)), votes=True, here=True))
    assert [step.action for step in plan.steps] == [
        "replicas.move", "voter.remove", "node.stop", "broker.forget", "node.set-aside"
    ]  # fmt: skip
    assert plan.steps[0].sentence == "move a:0 to brokers 1, 2"
    assert {str(one.resource): one.after for one in plan.changes} == {
        "replicas a:0": {"brokers": [1, 2]},
        "voter 4": None,
        "broker 4": None,
        "node /data/node-4": {"in_use": False},
    }
    undo = plan.steps[0].undo
    assert undo is not None
    assert undo.arguments == {"partitions": [["a", 0, [1, 4]]], "elects": True}


def lost_address(remaining: int) -> str:
    return (
        f"the address {WHERE} of node 4 goes away: applications, contexts and -b options that name only this address "
        f"can no longer connect; give them bootstrap.servers={','.join([str(WHERE)] * remaining)}"
    )


def test_one_that_runs_elsewhere_is_drained_and_must_then_be_stopped_there() -> None:
    plan = Decommission(4, True).plan(snapshot(topic("a", partition(0, 1, 4)), votes=True))
    assert [step.action for step in plan.steps] == ["replicas.move", "voter.remove"]
    assert plan.warnings == (
        "node 4 runs on far and cannot be stopped from this machine: stop the node, then repeat the command",
        lost_address(3),
    )
    with pytest.raises(Declined, match="holds no replicas, but runs on far"):
        Decommission(4).plan(snapshot())


def test_a_stopped_node_is_unregistered() -> None:
    plan = Decommission(4).plan(snapshot(alive=dict.fromkeys((1, 2, 3))))
    assert [(step.action, step.undo) for step in plan.steps] == [("broker.forget", None)]


def test_what_is_done_already_is_no_step_any_more() -> None:
    seen = snapshot(alive=dict.fromkeys((1, 2, 3)), here=True)
    states = {**seen.states, Resource("broker", "4"): None}
    plan = Decommission(4, False, HERE).plan(seen._replace(states=states))
    assert [step.action for step in plan.steps] == ["node.stop", "node.set-aside"]
    states[Resource("node", "/data/node-4")] = {"in_use": False}
    with pytest.raises(OperationFailed, match="node 4 is not in the cluster"):
        Decommission(4, False, HERE).plan(seen._replace(states=states))


def test_a_vote_that_is_fixed_or_needed_keeps_the_node() -> None:
    with pytest.raises(OperationFailed, match=r"fixed by controller\.quorum\.voters"):
        Decommission(4).plan(snapshot(votes=True, level=0))
    seen = snapshot(votes=True)
    gone = {**(seen.states[QUORUM] or {})["voters"], "2": {"alive": False}, "3": {"alive": False}}
    states = {**seen.states, QUORUM: {"leader": 1, "voters": gone, "observers": []}}
    with pytest.raises(Declined, match="needs 2 of 3 voters alive and has 1; ids of the down or lagging voters: 2, 3"):
        Decommission(4).plan(seen._replace(states=states))


def _with_quorum(seen: Snapshot, voters: tuple[int, ...], *observers: dict[str, Any]) -> Snapshot:
    named = {str(node): {"directory_id": f"dir-{node}", "alive": True} for node in voters}
    return seen._replace(states={**seen.states, QUORUM: {"leader": 1, "voters": named, "observers": [*observers]}})


def _observer(
    node: int, *listeners: str, alive: bool = True, behind_ms: int = 0, directory: str = "new"
) -> dict[str, Any]:
    seen = {"node_id": node, "directory_id": directory, "alive": alive}
    return {**seen, "behind_ms": behind_ms, "listeners": [*listeners]}


def test_an_observer_takes_the_vote_of_a_node_that_leaves_two_others() -> None:
    able = _observer(5, "CONTROLLER://far:9093")
    late = _observer(3, "CONTROLLER://far:9094", alive=False)
    before = _observer(5, "CONTROLLER://far:9093", behind_ms=4000, directory="old")
    gone = _observer(0, "CONTROLLER://far:9095")
    running = dict.fromkeys((1, 2, 3, 4, 5))
    seen = snapshot(votes=True, here=True, alive=running)
    seen = _with_quorum(seen, (1, 2, 4), _observer(2), gone, late, before, able)
    plan = Decommission(4, False, HERE).plan(seen)
    assert [step.action for step in plan.steps][:2] == ["voter.add", "voter.remove"]
    assert (plan.steps[0].arguments["node_id"], plan.steps[0].arguments["directory_id"]) == (5, "new")
    assert plan.warnings == (lost_address(4),)
    enough = _with_quorum(seen, (1, 2, 3, 4), able)
    assert Decommission(4, False, HERE).plan(enough).steps[0].action == "voter.remove"


def test_a_quorum_that_would_bear_no_further_loss_is_warned_of() -> None:
    seen = _with_quorum(snapshot(votes=True, here=True), (1, 2, 4), _observer(5))
    warning, address = Decommission(4, False, HERE).plan(seen).warnings
    assert address == lost_address(3)
    assert warning.startswith("the metadata quorum needs 2 of 2 voters: no voter may fail")
    assert warning.endswith("run `logctl node join --voter --data /data` to add a voter")


def test_draining_alone_keeps_the_node() -> None:
    drain = Decommission(4, drain=True, only_drain=True)
    assert QUORUM not in drain.wants().resources
    plan = drain.plan(snapshot(topic("a", partition(0, 1, 4)), votes=True))
    assert [step.action for step in plan.steps] == ["replicas.move"]
    assert drain.plan(snapshot()).notes == ("node 4 holds no replicas",)


# -- on this machine ---------------------------------------------------------------------------------------------------


def test_the_directory_of_a_removed_node_is_kept_and_its_settings_removed(tmp_path: Path) -> None:
    layout = local_cluster.ClusterLayout("scripted", tuple(local_cluster.LayoutMember(node, 0, 0) for node in (1, 4)))
    local_cluster.save_layout(tmp_path, layout)
    log_dir = tmp_path / "node-4"
    arguments = {"node_id": 4, "log_dir": str(log_dir), "folder": str(tmp_path)}
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(5))
        for count in (1, 2):
            log_dir.mkdir()
            (log_dir / "meta.properties").write_text("cluster.id=scripted\nnode.id=4\n")
            assert set_aside(session_of(cluster, Deadline(5)), arguments, False) == {
                Resource("node", str(log_dir)): None
            }
            assert len(list(tmp_path.glob("removed-node-4*/meta.properties"))) == count
        left = local_cluster.load_layout(tmp_path)
        assert left is not None
        assert [member.node_id for member in left.members] == [1]
        log_dir.mkdir()
        (log_dir / "meta.properties").write_text("cluster.id=another\nnode.id=4\n")
        with pytest.raises(OperationFailed, match="belongs to node 4 of cluster another"):
            set_aside(session_of(cluster, Deadline(5)), arguments, False)
        assert log_dir.exists()


def test_a_broker_that_got_replicas_meanwhile_is_not_unregistered() -> None:
    with ScriptedCluster(1, topics={"new": [1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.answer("UnregisterBroker", lambda request, version: UnregisterBrokerResponse())
        with pytest.raises(Declined, match=r"new replicas during the decommission: 1 replica of 1 topic: new \(1\)"):
            forget_broker(session_of(Cluster(client), Deadline(5)), {"node_id": 1}, False)
        assert scripted.brokers[1].count("UnregisterBroker") == 0
        assert forget_broker(session_of(Cluster(client), Deadline(5)), {"node_id": 4}, False) == {
            Resource("broker", "4"): None
        }


def test_a_node_that_has_left_cannot_be_brought_back_by_undo() -> None:
    plan = Decommission(4, drain=True, here=HERE).plan(snapshot(topic("a", partition(0, 4, 1)), votes=True, here=True))
    record = JournalledPlan("1ngc", {"plan": plan.document()})
    for number in range(len(plan.steps)):
        record.add({"event": "begun", "step": number})
        record.add({"event": "outcome", "step": number, "outcomes": [{"error": None}]})
    states = {change.resource: change.after for change in plan.changes}
    after = snapshot(topic("a", partition(0, 2, 1)), alive=dict.fromkeys((1, 2, 3)))._replace(states=states)
    with pytest.raises(OperationFailed, match="1ngc cannot be undone") as refused:
        UndoPlan(record).plan(after)
    reason = "reversing this step of the plan needs node 4, which has left the cluster"
    assert f"to brokers 2, 1: {reason}" in refused.value.message
    assert f"remove node 4 from the quorum's voters: {reason}" in refused.value.message


# -- slowly ------------------------------------------------------------------------------------------------------------

UNSET = dict.fromkeys(RATES)


def paced(pace: MoveLimits) -> Any:
    seen = snapshot(topic("a", partition(0, 4, 1), partition(1, 1, 4), partition(2, 4, 2)))
    settings = {Entity("broker", node): UNSET for node in "134"} | {Entity("broker", "2"): {**UNSET, RATES[0]: "9"}}
    seen.states[UNCLAIMED] = {"settings": settings | {Entity("topic", "a"): dict.fromkeys(REPLICAS)}}
    return Decommission(4, drain=True, only_drain=True, pace=pace).plan(seen)


def test_few_partitions_move_at_a_time_when_asked() -> None:
    places = [[one[:2] for one in step.arguments["partitions"]] for step in paced(MoveLimits(at_once=2)).steps]
    assert places == [[["a", 0], ["a", 1]], [["a", 2]]]


def test_throttles_are_set_before_a_move_and_put_back_after_it() -> None:
    plan = paced(MoveLimits(bytes_per_s=50 << 20))
    assert [step.action for step in plan.steps] == ["throttles.set", "replicas.move", "throttles.restore"]
    claim = plan.steps[-1].arguments["claim"]
    assert (claim["partitions"], claim["rates"]["2"][RATES[0]]) == ({"a": [0, 1, 2]}, "9")


def test_throttles_are_put_back_again_when_a_wave_that_failed_is_resumed() -> None:
    plan = paced(MoveLimits(bytes_per_s=50 << 20))
    unmoved = {change.resource: change.before for change in plan.changes}
    assert remaining(plan, {0, 2}, Snapshot("cluster", states=unmoved)).steps == (1, 2)


def test_an_interrupted_move_still_has_its_throttles_to_put_back() -> None:
    plan = paced(MoveLimits(bytes_per_s=50 << 20))
    moved = {change.resource: change.after for change in plan.changes}
    left = remaining(plan, {0, 1}, Snapshot("cluster", states=moved))
    assert [plan.steps[number].action for number in left.steps] == ["throttles.restore"]


@pytest.mark.parametrize("pace", [("0", None), (None, 0)])
def test_a_pace_without_progress_is_refused(pace) -> None:
    with pytest.raises(UsageError):
        Decommission(4, drain=True, pace=pace_of(*pace)).check()


def test_a_decommission_names_the_address_that_goes_away_and_those_that_remain():
    seen = snapshot(topic("a", partition(0, 1, 4)), votes=True, here=True)
    brokers = {node: entry._replace(address=Address("h", 9090 + node)) for node, entry in seen.brokers.items()}
    seen = seen._replace(brokers=brokers)
    warning = Decommission(4, True, HERE).plan(seen).warnings[-1]
    assert warning.startswith("the address h:9094 of node 4 goes away")
    assert warning.endswith("bootstrap.servers=h:9091,h:9092,h:9093")
    assert "goes away" not in str(Decommission(4, True, only_drain=True).plan(seen).warnings)
