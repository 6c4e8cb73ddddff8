"""When a resumed playbook continues the plan of a step, and when it plans the step anew."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.playbooks import begun_plans
from logctl.admin.playbooks.begun_plans import PARTLY, taken_up


@pytest.mark.parametrize(
    ("action", "facts", "due_steps", "is_continued"),
    [
        ("compaction.trigger", {}, (), False),
        ("replicas.move", {"moves_replicas": True}, (), False),
        ("config.change", {}, (), True),
        ("compaction.trigger", {}, ("a step",), True),
        ("compaction.trigger", {"outcome": "done"}, (), True),
        ("compaction.trigger", {"remaining": ()}, (), True),
    ],
)
def test_moves_and_compactions_that_missed_their_aim_are_planned_anew(
    monkeypatch, action, facts, due_steps, is_continued
):
    run = SimpleNamespace(plan=SimpleNamespace(steps=due_steps))
    fix_results(monkeypatch, begun_plans, resumed_run=run)
    plan = SimpleNamespace(plan_id="id", steps={0: None}, document={"steps": [{"action": action}]}, is_foreign=False)
    vars(plan).update({"moves_replicas": False, "remaining": ("a replica",), "outcome": PARTLY} | facts)
    assert taken_up(None, None, plan) == (run if is_continued else None)
