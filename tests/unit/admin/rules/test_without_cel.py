"""An installation without the package that evaluates CEL, as on Alpine."""

from __future__ import annotations

import sys
from types import SimpleNamespace

import pytest

from logctl.admin.expressions import expressions
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.rules.published import parsed_rules
from logctl.common.errors import UsageError

RULES = """
protected: [{topics: orders, message: m}]
topics: [{when: topic.partitions > 1, require: topic.retention_ms < 100, message: m}]
"""
TOPIC = {"name": "a", "partitions": 2, "retention.ms": "5", "segment.ms": "5"}


@pytest.fixture(autouse=True)
def without_cel(monkeypatch):
    monkeypatch.delitem(sys.modules, "cel.cel", raising=False)
    monkeypatch.setattr(expressions, "PathFinder", SimpleNamespace(find_spec=lambda name: None))
    expressions._program.cache_clear()


def test_protections_apply_and_unrelated_changes_pass():
    protected, (condition,) = parsed_rules(RULES)
    assert protected[0].covers("topic", "orders")
    assert not condition.objection(TOPIC, TOPIC | {"segment.ms": "6"})


@pytest.mark.parametrize("before", [None, TOPIC | {"partitions": 1}, TOPIC | {"retention.ms": "6"}])
def test_a_change_that_a_condition_reads_is_refused_with_a_remedy(before):
    objection = parsed_rules(RULES).conditions[0].objection(before, TOPIC)
    assert "this installation cannot check conditions" in objection
    assert "container image" in objection
    assert "corrected" not in objection


def test_an_unknown_field_is_still_an_error():
    with pytest.raises(UsageError, match="no field replicas"):
        parsed_rules(RULES.replace("partitions", "replicas"))


def test_conditions_are_not_published_unchecked():
    with pytest.raises(UsageError, match="this installation cannot check conditions"):
        parsed_rules(RULES, checks_types=True)


def test_a_playbook_is_refused_once_and_not_as_invalid():
    with pytest.raises(UsageError, match=r"\.yaml:\d+:\d+: this installation cannot .*-language$"):
        open_playbook("rolling-restart")
