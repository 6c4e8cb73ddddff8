"""Which cordons a plan with moves lifts, and which it cannot change."""

from types import SimpleNamespace

from support.fakes.fixed_results import fixed_session

from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.moves.cordons import CORDON_SETTING, lifted_cordons, stopped_cordons


def moving(cordons):
    changes = (Change(Resource("broker", name), {}, {"configs": {CORDON_SETTING: to}}) for name, to in cordons.items())
    return Plan("", tuple(changes), (Step("replicas.move", "", {}),))


def test_a_drain_lifts_no_cordon():
    assert lifted_cordons(moving({"1": "*", "2": None})) == {Resource("broker", "2")}


def test_only_the_cordon_of_a_stopped_broker_is_skipped():
    session = fixed_session(refresh=lambda _: SimpleNamespace(brokers={1: None}))
    skipped = stopped_cordons(moving({"1": "*", "2": "*", "default": "*"}), session)
    assert {broker: reason.kind for broker, reason in skipped.items()} == {Resource("broker", "2"): "cordon-skipped"}
