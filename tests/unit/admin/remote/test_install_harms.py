"""An installation is refused if it may lose records, or would leave a running node on its old executable."""

from types import SimpleNamespace

import pytest
from support.fakes.move_snapshots import decided, snapshot

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.guard import HarmRefused
from logctl.admin.changes.operation import Plan, ReadyPlan, Step
from logctl.admin.remote.formatting import Formatting, with_loss
from logctl.admin.remote.install_upgrade import _combined_plan
from logctl.admin.remote.survey import MachineSurvey

STEPS = (Step("", "", {}),)


@pytest.mark.parametrize(
    ("cluster", "kind", "refuses"),
    [(None, "unchecked", True), (snapshot(isr=(1,)), "records-formatted", True), (snapshot(), "node-emptied", False)],
)
def test_formatting_is_refused_unless_another_replica_is_known_to_have_the_records(cluster, kind, refuses):
    host = SimpleNamespace(node_id=1, name="k1")
    loss = with_loss(Formatting(("/data",), replaces_data=True), host, MachineSurvey(), cluster, {1}).loss
    assert (loss.kind, loss.refuses) == (kind, refuses)


def test_an_upgrade_that_would_cause_an_outage_is_left_out_only_on_request():
    restarts = Plan("", steps=(Step("program.replace", "", {}),), consequences=(warning("outage", "a:0 is offline"),))
    plan = _combined_plan(ReadyPlan(Plan("install", steps=STEPS)), ReadyPlan(restarts), snapshot())
    with pytest.raises(HarmRefused, match="a:0 is offline") as refused:
        decided(plan)
    assert refused.value.kinds == ["not-upgraded"]
    assert decided(plan.allowing("not-upgraded")).steps == STEPS
