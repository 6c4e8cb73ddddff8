"""Nodes are slow, hung or lost: brokers that work keep their sessions, and the others are fenced soon."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.scripted_cluster import Script, ScriptedCluster, start_with_topic

from logctl.engine.broker.metadata.broker_lifecycle import BUSY_NOTICE_EPOCH, Stage
from logctl.engine.simulation.machine import Machine
from logctl.wire.messages.broker_heartbeat import BrokerHeartbeatRequest
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest

pytestmark = pytest.mark.slow


class WatchedCluster(ScriptedCluster):
    """`fenced` are the brokers that were fenced after `watch`."""

    fenced: set[int] | None = None

    def watch(self) -> Script:
        yield self.all_unfenced
        yield 1.0
        self.fenced = set()

    def node_ticked(self, machine: Machine) -> None:
        super().node_ticked(machine)
        if self.fenced is not None and self.invariants.newest is not None:
            self.fenced |= {broker.broker_id for broker in self.invariants.newest.brokers.values() if broker.fenced}


class ClusterWithObserver(WatchedCluster):
    observers = 1


def suspend_the_controller(cluster: WatchedCluster, after_s: float) -> Script:
    yield from cluster.watch()
    yield after_s
    suspended = cluster.controller_id()
    cluster.machines[suspended].suspend()
    yield 6.0
    assert cluster.fenced == {suspended}
    cluster.machines[suspended].go_on()


@pytest.mark.parametrize("request_timeout_ms", ["2000", "10000"])
@pytest.mark.parametrize("after_s", [0.0, 0.1, 0.2, 0.3, 0.4])
def test_heartbeats_do_not_wait_for_a_suspended_controller(after_s: float, request_timeout_ms: str) -> None:
    cluster = WatchedCluster({"controller.quorum.request.timeout.ms": request_timeout_ms})
    cluster.run_script(suspend_the_controller(cluster, after_s))


@pytest.mark.parametrize("after_s", [0.0, 0.1, 0.2, 0.3, 0.4])
def test_a_broker_without_a_vote_finds_the_next_controller_within_its_session(after_s: float) -> None:
    cluster = ClusterWithObserver({"controller.quorum.request.timeout.ms": "10000"})
    cluster.run_script(suspend_the_controller(cluster, after_s))


def test_sessions_last_while_heartbeats_wait_for_a_slow_commit() -> None:
    cluster = WatchedCluster({"controller.quorum.fetch.timeout.ms": "10000"})

    def script() -> Script:
        yield from cluster.watch()
        nodes: list[Any] = [machine.node for machine in cluster.machines.values()]
        for node in nodes:
            node.slow_down(8.0)
        created = cluster.create([1, 2, 3])
        yield 0.5
        for machine in cluster.machines.values():
            machine.heal()
        yield lambda: created
        yield 2.0
        assert cluster.fenced == set()

    cluster.run_script(script())


class DefaultCluster(WatchedCluster):
    has_default_timeouts = True


def chosen(cluster: WatchedCluster, role: str) -> int:
    return cluster.controller_id() if role == "controller" else cluster.controller_id() % 3 + 1


@pytest.mark.parametrize(("role", "pause_s"), [("follower", 8.0), ("controller", 3.0)])
def test_a_node_that_is_busy_for_seconds_changes_nothing(role: str, pause_s: float) -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3], **{"min.insync.replicas": "2"})
        yield from cluster.watch()
        before = cluster.controller_id(), cluster.partition
        busy = cluster.machines[chosen(cluster, role)]
        busy.suspend()
        produced = cluster.produce(cluster.partition.leader, 1)
        busy.later(pause_s, busy.go_on)
        yield from report_busy(cluster, busy.node_id)
        yield pause_s
        yield lambda: produced
        yield 10.0
        assert (cluster.fenced, cluster.controller_id(), cluster.partition) == (set(), *before)

    cluster.run_script(script())


@pytest.mark.parametrize(("role", "within_s"), [("follower", 2.5), ("controller", 4.5)])
@pytest.mark.parametrize("after_s", [0.0, 0.4, 0.8])
def test_a_lost_machine_is_fenced_long_before_its_session_ends(role: str, within_s: float, after_s: float) -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield from cluster.watch()
        yield after_s
        lost = chosen(cluster, role)
        for pair, cable in cluster.faults.cables.items():
            if lost in pair:
                cable.cut()
        yield within_s
        assert cluster.fenced == {lost}
        cluster.faults.mend(list(cluster.faults.cables))

    cluster.run_script(script())


class DefaultClusterWithObserver(DefaultCluster):
    observers = 1


PUNCTUAL_S = 12.0
"""After its start, a cluster counts as punctual by then."""


@pytest.mark.parametrize(
    ("role", "pause_s", "after_s", "cluster_type"),
    [
        ("follower", 20.0, 0.3, DefaultCluster),
        ("controller", 8.0, 0.0, DefaultClusterWithObserver),
        ("controller", 20.0, 0.3, DefaultCluster),
    ],
)
def test_a_node_that_hangs_in_a_punctual_cluster_is_replaced_in_four_seconds_each_time(
    role: str, pause_s: float, after_s: float, cluster_type: type[DefaultCluster]
) -> None:
    cluster = cluster_type({"replica.fetch.wait.max.ms": "500"})

    def script() -> Script:
        yield cluster.all_unfenced
        first = chosen(cluster, role)
        yield from start_with_topic(cluster, [first, first % 3 + 1, (first + 1) % 3 + 1], min_insync_replicas="2")
        yield PUNCTUAL_S + after_s
        for value in (1, 2):
            yield from cluster.watch()
            hung, began_s = cluster.machines[chosen(cluster, role)], cluster.time()
            hung.suspend()
            hung.later(pause_s, hung.go_on)
            yield lambda: cluster.fenced and cluster.leads(cluster.partition.leader)
            produced = cluster.produce(cluster.partition.leader, value)
            yield produced.__len__
            assert (produced[0].error_code, cluster.time() - began_s < 4.0) == (0, True)
            yield 59.0 - (cluster.time() - began_s) if value == 1 else pause_s
            assert cluster.fenced == {hung.node_id}

    cluster.run_script(script())


@pytest.mark.parametrize("pause_s", [3.9, 6.0, 20.0])
def test_hangs_in_quick_succession_cost_no_more_than_the_first(pause_s: float) -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield PUNCTUAL_S
        for role in ("follower", "controller", "controller", "follower", "follower"):
            yield from cluster.watch()
            yield 4.0
            hung = cluster.machines[chosen(cluster, role)]
            hung.suspend()
            yield 3.9
            assert cluster.fenced == {hung.node_id}
            yield pause_s - 3.9
            hung.go_on()

    cluster.run_script(script())


def report_busy(cluster: WatchedCluster, busy: int) -> Script:
    """What the thread of `network/busy_notice.py` sends when the event loop is held up."""
    yield 1.5
    for voter in {1, 2, 3} - {busy}:
        node: Any = cluster.machines[voter].node
        node.broker._ask_here(BrokerHeartbeatRequest(busy, BUSY_NOTICE_EPOCH), lambda response: None)


@pytest.mark.parametrize("role", ["follower", "controller"])
def test_a_node_that_is_suddenly_busy_in_a_punctual_cluster_is_not_fenced(role: str) -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield from cluster.watch()
        yield PUNCTUAL_S
        busy = cluster.machines[chosen(cluster, role)]
        busy.suspend()
        yield from report_busy(cluster, busy.node_id)
        yield 6.5
        busy.go_on()
        yield 3.0
        assert cluster.fenced == set()

    cluster.run_script(script())


@pytest.mark.parametrize(
    ("late", "late_s", "between_s"),
    [(["follower"], 1.8, 20.0), (["controller"], 1.8, 20.0), (["follower", "controller"], 5.0, 0.0)],
    ids=["a broker was late", "the controller was late", "all lack CPU at once"],
)
def test_a_silent_broker_has_its_full_session_after_a_node_was_late(
    late: list[str], late_s: float, between_s: float
) -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield from cluster.watch()
        yield PUNCTUAL_S
        machines = [cluster.machines[chosen(cluster, role)] for role in late]
        silent = cluster.machines[chosen(cluster, "follower") % 3 + 1]
        for machine in machines:
            machine.suspend()
            machine.later(late_s, machine.go_on)
        yield between_s
        silent.suspend()
        yield 8.0
        silent.go_on()
        yield 3.0
        assert cluster.fenced == set()

    cluster.run_script(script())


def test_a_broker_that_is_slow_again_and_again_is_fenced_once() -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield from cluster.watch()
        slow, fenced = chosen(cluster, "follower"), []
        for _ in range(3):
            cluster.machines[slow].suspend()
            yield from report_busy(cluster, slow)
            yield 10.5
            fenced.append(cluster.fenced)
            cluster.machines[slow].go_on()
            yield from cluster.watch()
        assert fenced == [{slow}, set(), set()]

    cluster.run_script(script())


@pytest.mark.parametrize("snapshot_bytes", ["1", "20971520"], ids=["from a snapshot", "from the log"])
def test_brokers_that_were_all_killed_do_not_wait_for_their_own_sessions(snapshot_bytes: str) -> None:
    cluster = DefaultCluster({"metadata.log.max.record.bytes.between.snapshots": snapshot_bytes})
    cluster.down_s = (0.01, 0.02)

    def script() -> Script:
        yield from cluster.watch()
        killed_s = cluster.time()
        for machine in cluster.machines.values():
            machine.end("kill")
        yield 0.1
        nodes: list[Any] = [machine.node for machine in cluster.machines.values()]
        yield lambda: all(node.broker.lifecycle.stage is Stage.SERVING for node in nodes)
        assert cluster.time() - killed_s < 8.0

    cluster.run_script(script())


def test_a_broker_that_does_not_return_after_all_were_killed_is_fenced() -> None:
    cluster = DefaultCluster()

    def script() -> Script:
        yield from cluster.watch()
        cluster.keep_down(3)
        for machine in cluster.machines.values():
            machine.end("kill")
        yield 6.0
        assert cluster.fenced is not None
        assert 3 in cluster.fenced
        cluster.allow_start(3)

    cluster.run_script(script())


def test_a_forwarded_request_waits_for_a_slow_controller() -> None:
    cluster = DefaultCluster({"controller.quorum.fetch.timeout.ms": "10000"})

    def script() -> Script:
        yield from cluster.watch()
        controller, asked = cluster.machines[cluster.controller_id()], chosen(cluster, "follower")
        cluster.attempted["late"] = 1
        controller.suspend()
        created = cluster.ask(asked, CreateTopicsRequest(topics=[CreatableTopic("late", 1, 3)]), 7)
        yield 7.0
        controller.go_on()
        yield lambda: created
        assert created[0].topics[0].error_code == 0

    cluster.run_script(script())
