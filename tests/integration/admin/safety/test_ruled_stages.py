"""The site's rules judge each stage of a playbook's plan by itself."""

import pytest

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.effects.broken_rules import broken_rules
from logctl.admin.rules.rules_file import read_rules

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


def test_a_stage_breaks_a_rule_although_the_next_stage_meets_it_again(logctl, tmp_path):
    (path := tmp_path / "rules.yaml").write_text("topics: [{require: topic.retention_ms > 100, message: Keep more.}]")
    rules = read_rules(str(path))
    steps = tuple(
        Step("config.change", "", {"kind": "topic", "name": logctl.topic, "changes": {"retention.ms": value}})
        for value in ("50", "500")
    )
    stages = tuple(Plan("", steps=(step,)) for step in steps)
    with open_session(ClusterTarget(logctl.bootstrap), 60) as session:
        assert broken_rules(rules, stages[1], session) == []
        assert len(broken_rules(rules, Plan("", steps=steps, stages=stages), session)) == 1
