"""Rules files, conditions and protected resources, without a cluster."""

from __future__ import annotations

from itertools import product

import pytest
from support.fakes.assessed import assessed

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.topic_transition import TopicState
from logctl.admin.rules.conditions import TopicCondition, checked_expression
from logctl.admin.rules.published import parsed_rules
from logctl.admin.rules.rules_file import ProtectedResources, read_rules
from logctl.common.errors import UsageError


def objection(text, before, after):
    return TopicCondition(checked_expression(text), None, "", "").objection(before, after)


def test_a_topic_may_improve_in_steps_but_never_get_worse():
    text = "topic.replication_factor >= 3 && topic.retention_ms <= 30"
    shapes = list(product((1, 2, 3, 4), (10, 30, 60, 90, -1)))
    for old, new in product(shapes, shapes):
        before, after = ({"replication_factor": factor, "retention.ms": str(ms)} for factor, ms in (old, new))
        is_allowed = new[0] >= min(3, old[0]) and new[1] % 1000 <= max(30, old[1] % 1000)
        assert (not objection(text, before, after)) == is_allowed, (old, new)


@pytest.mark.parametrize(
    "text",
    [
        "topic.retention_ms <= to_ms('30d')",
        "topic.retention_ms != -1",
        "topic.retention_ms > 0",
        "int(topic.configs['retention.ms']) < 100",
        "topic.configs['retention.ms'] != '-1'",
        "topic.retention_bytes != -1 || topic.retention_ms < 100",
    ],
)
def test_unlimited_retention_breaks_each_spelling_of_a_limit(text):
    assert "retention.ms=-1" in objection(text, None, {"retention.ms": "-1", "retention.bytes": "-1"})
    assert not objection(text, None, {"retention.ms": "5", "retention.bytes": "-1"})


def test_an_unknown_value_refuses_only_the_changes_that_depend_on_it():
    text = "topic.replication_factor >= 3"
    assert "does not report its replication_factor" in objection(text, None, {"partitions": 1})
    assert not objection(text, {"partitions": 1}, {"partitions": 2})


@pytest.mark.parametrize(
    ("text", "fault"),
    [
        ("# nothing", "is empty"),
        ("protected:", "a value is missing"),
        ("protect: []", "no such field"),
        ("protected: [{message: m}]", "no resource is named"),
        ("protected: [{topics: a}]", "message is missing"),
        ("protected: [{topics: '^a.+$', message: m}]", "regular expression"),
        ("protected: [{groups: 'a, b', message: m}]", "several names"),
        ("protected: [{topics: a, against: all, message: m}]", "changes or deletion"),
        ("topics: [{require: topic.replicas > 1, message: m}]", "no field replicas"),
        ("topics: [{require: partitions > 1, message: m}]", "no variable partitions"),
        ("topics: [{require: topic.partitions, message: m}]", "neither true nor false"),
        ("topics: [{require: topic.retention_ms < '30d', message: m}]", "cannot be evaluated"),
        ("topics: [{require: topic.name.matches('*a'), message: m}]", "cannot be evaluated"),
        ("topics:\n- message: m\n  require: !topic.internal && true", "rules.yaml"),
        ("topics:\n- message: m\n  require: ! topic.internal", "rules.yaml"),
    ],
)
def test_a_rule_that_would_not_work_is_an_error(tmp_path, text, fault):
    (tmp_path / "rules.yaml").write_text(text)
    with pytest.raises(UsageError, match=fault):
        read_rules(str(tmp_path / "rules.yaml"))


ALLOW = {"principal": "User:u", "host": "*", "resource_type": "topic", "resource_name": "a"}
ALLOW |= {"pattern_type": "literal", "operation": "read", "permission": "allow"}


@pytest.mark.parametrize(
    ("action", "arguments", "expected"),
    [
        ("partition.elect", {"kind": "unclean", "partitions": [["a", 0]]}, [("topic", "a", True)]),
        ("partition.elect", {"kind": "preferred", "partitions": [["a", 0]]}, []),
        ("tier.configure", {"kind": "topic", "name": "a", "changes": {"x": "1"}}, [("topic", "a", False)]),
        ("group.set_offsets", {"group": "g", "offsets": [["a", 0, None]]}, [("group", "g", True)]),
        ("acl.revoke", {"rules": [ALLOW]}, [("user", "u", False)]),
        ("acl.grant", {"rules": [ALLOW]}, []),
        ("connector.delete", {"name": "c"}, [("connector", "c", True)]),
        ("schema-import.revert", {"added": [["s", 1, 7]]}, [("subject", "s", True)]),
        ("registry.mode", {"subject": None}, []),
    ],
)
def test_steps_affect_the_resources_of_their_arguments(action, arguments, expected):
    effects = assessed(Plan("", steps=(Step(action, "", arguments),))).effects
    assert [(*effect.resource, effect.deletes) for effect in effects if effect.resource] == expected


@pytest.mark.parametrize(("replicas", "factors"), [([4, 5], []), ([1, 2, 3], []), ([1], [1])])
def test_only_a_move_that_drops_replicas_affects_a_topic(replicas, factors):
    step = Step("replicas.move", "", {"partitions": [["a", 1, replicas]]})
    plan = assessed(Plan("", steps=(step,)), topics=[TopicState("a", 2, 2, {0: (1, 2), 1: (2, 3)})])
    assert [plan.transitions[0].after.replication_factor for effect in plan.effects if effect.resource] == factors


def test_a_match_as_a_regular_expression_is_explained():
    entry = ProtectedResources({"topic": ["pay.*"]}, False, "", "")
    assert "`[.]*` requires the dot" in entry.match_remark("topic", "pay-test.x")
    assert not entry.match_remark("topic", "pay.x")


def test_a_loop_over_the_settings_judges_each_setting_of_a_topic_that_is_selected_by_name():
    rule = """{when: topic.name == 'a', require: "topic.configs.all(k, topic.configs[k] != 'gzip')", message: m}"""
    (condition,) = parsed_rules(f"topics: [{rule}]").conditions
    before = {"name": "a", "compression.type": "producer"}
    assert condition.objection(before, before | {"compression.type": "gzip"})
    assert not condition.objection(before, before | {"compression.type": "lz4"})


LARGE_TOPICS = "topics: [{when: topic.partitions > 5, require: topic.replication_factor >= 3, message: m}]"


def counts(partitions, factor):
    return {name: count for name, count in (("partitions", partitions), ("replication_factor", factor)) if count}


@pytest.mark.parametrize(
    ("before", "after", "is_refused"),
    [((1, 3), (1, 1), False), ((1, 1), (6, 1), True), ((6, 1), (7, 1), False), ((6, 2), (6, 1), True)],
)
def test_a_topic_that_enters_a_selection_must_meet_its_condition(before, after, is_refused):
    [condition] = parsed_rules(LARGE_TOPICS).conditions
    assert bool(condition.objection(counts(*before), counts(*after))) == is_refused


@pytest.mark.parametrize(
    ("declared", "is_refused", "needed"),
    [
        ((6, 1), True, []),
        ((6, 3), False, []),
        ((1, None), False, []),
        ((None, 3), False, []),
        ((None, 1), False, ["partitions"]),
        ((6, None), False, ["replication_factor"]),
    ],
)
def test_a_declared_topic_is_judged_unless_a_default_decides(declared, is_refused, needed):
    refusal, missing = parsed_rules(LARGE_TOPICS).conditions[0].judge_declared(counts(*declared))
    assert (bool(refusal), missing) == (is_refused, needed)


def test_another_forbidden_text_is_no_improvement():
    before, after = ({"cleanup.policy": policy} for policy in ("compact,delete", "delete"))
    assert objection("topic.cleanup_policy == 'compact'", before, after)
