"""The plan of `node stop` for machines: its order, its refusals and its undo."""

from contextlib import nullcontext

import pytest
from support.fakes.fixed_results import fix_results, offline_session
from support.fakes.move_snapshots import decided, snapshot, warned_kinds

from logctl.admin.changes.guard import HarmRefused
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.target import ConnectionSettings
from logctl.admin.nodes.rolling import RollingFacts
from logctl.admin.remote import stopping
from logctl.admin.remote.units import unit_of, units_start
from logctl.common.errors import Declined

CONTEXT = Context("site", nodes={f"k{node}": {"node_id": node} for node in range(1, 7)})
FACTS = RollingFacts(3, {}, frozenset({3, 4, 5}))


@pytest.fixture
def planned(monkeypatch):
    """Return the plan of a stop. Nodes 1 and 2 have all replicas, node 3 leads the voters, and node 6 is down."""

    def plan(*nodes, blocking=False, answers=True, facts=FACTS, restarts=False):
        fix_results(
            monkeypatch, stopping, machines_of=nullcontext(), has_listening_server=answers, rolling_facts=facts,
            look=snapshot(), service_state={"running": restarts},
        )  # fmt: skip
        monkeypatch.setattr(stopping, "service_run", lambda _, host: "" if host.node_id == 6 else "7-run")
        session = offline_session()._replace(connection_settings=ConnectionSettings((), context=CONTEXT))
        return decided(stopping.StopRequest(tuple(map(str, nodes)), blocking).resolve(session).plan(None))

    return plan


def test_running_brokers_stop_first_and_the_leader_of_the_quorum_last(planned):
    steps = planned(3, 4, 6, 1, blocking=True).steps
    assert [(step.arguments["node_id"], step.arguments["blocking"]) for step in steps] == [(n, True) for n in (1, 4, 3)]
    assert [step.undo.arguments["nodes"] for step in steps] == [["k1"], ["k1", "k4"], ["k1", "k4", "k3"]]


@pytest.mark.parametrize("nodes", [(1,), (3,), (1, 4), (1, 6)])
def test_a_harmless_stop_has_no_warning_and_is_checked_again(planned, nodes):
    plan = planned(*nodes)
    assert plan.consequences == ()
    assert {step.arguments["blocking"] for step in plan.steps} == {False}


@pytest.mark.parametrize(
    ("nodes", "facts"),
    [
        ((1, 2), FACTS),
        ((4, 5), FACTS),
        ((4,), FACTS._replace(lagging_voters=frozenset({5}))),
        ((4,), FACTS._replace(voters=frozenset({3, 4}))),
    ],
)
def test_a_stop_that_takes_partitions_or_the_quorum_away_needs_blocking(planned, nodes, facts):
    with pytest.raises(Declined):
        planned(*nodes, facts=facts)
    assert {*warned_kinds(planned(*nodes, facts=facts, blocking=True))} == {"outage"}


def test_a_stop_that_cannot_be_checked_needs_blocking_unless_nothing_runs(planned):
    with pytest.raises(HarmRefused, match="did not answer"):
        planned(1, answers=False)
    assert warned_kinds(planned(1, answers=False, blocking=True)) == ["outage"]
    assert planned(6, answers=False).steps == ()


def test_a_unit_between_two_failed_starts_is_stopped(planned):
    assert planned(6).steps == ()
    assert [step.arguments["node_id"] for step in planned(6, restarts=True).steps] == [6]


@pytest.mark.parametrize(("is_starting", "steps"), [(False, 0), (True, 1)])
def test_a_unit_between_two_failed_starts_is_not_already_running(is_starting, steps):
    seen = snapshot()._replace(states={unit_of("k1"): {"running": True, "starting": is_starting}})
    assert len(units_start([RemoteHost("k1", "k1", node_id=1)], None).plan(seen).steps) == steps
