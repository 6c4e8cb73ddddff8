"""When a broker's cordon is set, removed or left as it is."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.nodes import cordon
from logctl.admin.nodes.cordon import CORDON_SETTING, CordonBroker, CordonedDrain
from logctl.client.admin.configs import Config, Entity


@pytest.mark.parametrize(
    ("value", "cordoned", "written"),
    [("", True, ["*"]), ("*", True, []), ("*", False, [None]), ("/disk", False, []), (None, False, [])],
)
def test_a_cordon_changes_only_if_needed_and_that_of_one_directory_stays(monkeypatch, value, cordoned, written):
    fix_results(monkeypatch, cordon, refuse_unknown=None)
    configs = (
        [] if value is None else [Config(CORDON_SETTING, value, "broker", bool(value), False, False, "list", None, ())]
    )
    plan = CordonBroker(1, cordoned).plan(Snapshot(settings={Entity("broker", "1"): configs}))
    assert [step.arguments["changes"][CORDON_SETTING] for step in plan.steps] == written


@pytest.mark.parametrize(("node_id", "is_cordoned"), [(1, True), (2, False)])
def test_a_broker_that_is_down_is_drained_without_a_cordon(node_id, is_cordoned):
    session = fixed_session(refresh=lambda _: SimpleNamespace(brokers={1: None}))
    _, operations, *_ = CordonedDrain(node_id, "drain").resolve(session)
    assert (CordonBroker(node_id, True) in operations, operations[-1]) == (is_cordoned, "drain")
