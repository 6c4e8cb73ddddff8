"""Which machines a command leaves out: those that are lost or empty, and whose node the cluster does not need."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, offline_session
from support.fakes.move_snapshots import snapshot

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.nodes.rolling import RollingFacts
from logctl.admin.remote import lost_machines, machine_decommission, renewal, services
from logctl.admin.remote.machine_decommission import MachineDecommission
from logctl.admin.remote.quorum_settings import QuorumSite
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey
from logctl.admin.remote.units import unit_of
from logctl.common.errors import AccessDenied, Unreachable

HOSTS = {f"k{node}": RemoteHost(f"k{node}", f"k{node}", node_id=node) for node in (1, 2)}
FACTS = RollingFacts(1, {}, members=frozenset({1}))
LOST = Unreachable("no answer")


@pytest.mark.parametrize(
    ("failures", "lost"), [({"k1": LOST, "k2": LOST}, {"k2"}), ({"k2": AccessDenied("wrong key")}, set())]
)
def test_only_an_unreachable_machine_of_a_removed_node_is_lost(monkeypatch, failures, lost):
    fix_results(monkeypatch, lost_machines, rolling_facts=FACTS)
    session = offline_session()
    assert lost_machines.lost_among(session, HOSTS, failures) == lost
    assert session.cluster.warn_operator.call_count == len(lost)


def test_no_machine_is_lost_while_the_members_are_unknown(monkeypatch):
    monkeypatch.setattr(lost_machines, "rolling_facts", Mock(side_effect=LOST))
    assert lost_machines.lost_among(offline_session(), HOSTS, {"k2": LOST}) == set()


@pytest.mark.parametrize(
    ("machine", "run", "are_named", "is_used"),
    [
        (None, "", False, False),
        (None, "", True, True),
        (MachineSurvey(), "", False, False),
        (MachineSurvey(), "", True, True),
        (MachineSurvey(), "7-run", False, True),
        (MachineSurvey(settings_text=""), "", False, True),
        (MachineSurvey(unit_text=""), "", False, True),
        (MachineSurvey(cluster_id="c"), "", False, True),
    ],
)
def test_a_rolling_operation_skips_a_lost_or_empty_machine_unless_it_is_named(
    monkeypatch, machine, run, are_named, is_used
):
    found = SiteSurvey({}, {"k2": LOST}) if machine is None else SiteSurvey({"k2": machine}, {})
    fix_results(monkeypatch, services, survey=found, service_run=run)
    nodes = SimpleNamespace(hosts=HOSTS)
    used = services._in_use(offline_session(), nodes, list(HOSTS.values()), FACTS, are_named=are_named)
    assert [host.name for host in used] == (["k1", "k2"] if is_used else ["k1"])


@pytest.mark.parametrize(
    ("state", "down", "disables"),
    [
        ({"unreachable": "no answer"}, (2,), False),
        ({"unreachable": "no answer"}, (), True),
        ({"in_use": True}, (2,), True),
    ],
)
def test_a_decommission_disables_the_unit_unless_the_machine_is_lost(monkeypatch, state, down, disables):
    seen = snapshot(down=down)._replace(states={unit_of("k2"): state})
    fix_results(monkeypatch, machine_decommission, _with_present_roles=seen)
    operation = SimpleNamespace(node_id=2, plan=lambda _: Plan("", steps=(Step("broker.forget", "", {}),)))
    plan = MachineDecommission(operation, HOSTS["k2"], QuorumSite(HOSTS, SiteSurvey({}, {}), None), ()).plan(seen)
    assert [step.action for step in plan.steps] == ["unit.disable", "unit.set-aside"] * disables + ["broker.forget"]
    assert any("logctl node decommission 2" in warning for warning in plan.warnings) != disables


@pytest.mark.parametrize(("running", "warnings"), [({1, 2}, 0), ({1}, 0), ({1, 2, 3}, 1)])
def test_a_running_broker_outside_the_inventory_is_named(monkeypatch, running, warnings):
    fix_results(monkeypatch, lost_machines, has_listening_server=True)
    session = offline_session()
    session.cluster.refresh = Mock(return_value=SimpleNamespace(brokers=dict.fromkeys(running)))
    lost_machines.warn_of_unlisted(session, HOSTS)
    assert session.cluster.warn_operator.call_count == warnings


def test_a_cluster_that_does_not_listen_is_not_waited_for(monkeypatch):
    fix_results(monkeypatch, lost_machines, has_listening_server=False)
    lost_machines.warn_of_unlisted(offline_session(refresh=Mock(side_effect=AssertionError)), HOSTS)


@pytest.mark.parametrize(("names", "lost", "fails"), [((), {"k2"}, False), ((), set(), True), (("k2",), {"k2"}, True)])
def test_a_renewal_of_certificates_skips_only_a_lost_machine_that_is_not_named(monkeypatch, names, lost, fails):
    context = Context("site", nodes={"k1": {"node_id": 1}, "k2": {"node_id": 2}})
    fix_results(
        monkeypatch, renewal, inventory_context=context, machines_of=nullcontext(), SiteSecurity=Mock(),
        survey=SiteSurvey({}, {"k2": LOST}), lost_among=lost, _refuse_unsecured=None, warn_of_unlisted=None,
    )  # fmt: skip
    with pytest.raises(Unreachable) if fails else nullcontext():
        renewal.RenewalRequest(names, 30, None, False, None).resolve(offline_session())


def test_a_silent_machine_whose_node_runs_has_a_warning_about_the_work_that_is_left():
    decommission = MachineDecommission(None, HOSTS["k2"], None, ())
    states = {"unreachable": "no answer"}, {"in_use": True}
    assert [len(list(decommission._warnings(snapshot(), state, True))) for state in states] == [1, 0]
