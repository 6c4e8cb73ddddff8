"""Loops over lists, secrets in changes, and the values that a wait shows."""

from __future__ import annotations

import pytest
from unit.admin.playbooks.test_reading import HEAD, faults, read

from logctl.admin.changes.registry import written_operation
from logctl.admin.expressions.expressions import expression
from logctl.admin.playbooks.seen_values import seen_text
from logctl.admin.playbooks.variables import PlaybookVariables, keyed_items
from logctl.common.errors import OperationFailed
from logctl.security.secrets import Secret

PARAMETERS = "parameters: {key: {type: secret, description: A.}, names: {type: list, description: B.}}\n"


@pytest.mark.parametrize(
    ("step", "complaint"),
    [
        ("{for_each: names, steps: [tell: a]}", "takes a list"),
        ("{for_each: [a], order: by name, steps: [tell: a]}", "keeps the order"),
        ("{for_each: '${lags.filter(g, true)}', steps: [tell: '${item.name}']}", "no field `name`"),
        ("{for_each: ['${key}'], steps: [tell: a]}", "is a secret"),
        ("{change: user create, with: {user: '${key}'}}", "is a secret"),
        ("{change: config set, with: {topic: a, settings: {retention.ms: '${key}'}}}", "is a secret"),
        ("{change: connector set, with: {connector: a, settings: {topics: '${key}'}}}", "is a secret"),
        ("{pause: soon}", "soon"),
    ],
)
def test_lint_refuses(step, complaint):
    [fault] = faults(f"{HEAD}{PARAMETERS}steps: [{step}]\n")
    assert complaint in fault


@pytest.mark.parametrize(
    "change",
    [
        "user alter, with: {user: a, password: 'x${key}'}",
        "config set, with: {broker: 1, settings: {ssl.key.password: 'x${key}'}}",
        "connector set, with: {connector: a, settings: {basic.auth.user.info: 'x${key}'}}",
        "tier repair, with: {topics: a, tier_config: {s3.secret.access.key: 'x${key}'}}",
    ],
)
def test_a_change_gets_a_secret_that_does_not_print(change):
    [step] = read(f"  - {{change: {change}}}\n", PARAMETERS).steps
    arguments = PlaybookVariables({"key": Secret("canary")}).arguments(step.kind, None)
    *_, value = arguments.values()
    assert Secret("xcanary") in (value.values() if isinstance(value, dict) else [value])
    assert "canary" not in repr(written_operation(step.kind.noun, step.kind.verb, arguments))


def test_a_loop_keeps_order_and_repeats_and_refuses_a_text():
    [step] = read("  - {for_each: '${names}', where: item != 'c', steps: [tell: a]}\n", PARAMETERS).steps
    items = PlaybookVariables({"names": ["b", "c", "a", "b"]}).items(step.kind, None, None)
    assert dict(keyed_items("1", step.kind, items)) == {"1.item=b.": "b", "1.item=a.": "a", "1.item=b#2.": "b"}
    with pytest.raises(OperationFailed, match="needs a list"):
        PlaybookVariables({"names": "ab"}).items(step.kind, None, None)


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("lags.all(g, g.records < 8)", "lags: group=g8 records=8"),
        ("lags.exists(g, g.group == wanted && g.records == 0)", "lags: group=g7 records=7"),
        ("lags.filter(g, g.group == 'g6')[0].records == 0", "lags: group=g6 records=6"),
        ("size(lags) > 9", "lags: group=g0, group=g1, group=g2, group=g3, group=g4, and 4 more"),
        ("cluster.moving == 0", "cluster: moving=null"),
    ],
)
def test_a_wait_shows_the_values_that_matter(text, expected):
    lags = [{"group": f"g{number}", "records": number, "time_ms": 5} for number in range(9)]
    values, condition = {"lags": lags, "cluster": {"id": "x", "moving": None}, "wanted": "g7"}, expression(text)
    assert seen_text(condition, values, condition.names - {"wanted"}) == expected
