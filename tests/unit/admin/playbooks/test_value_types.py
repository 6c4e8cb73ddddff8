"""The types of parameters, arguments and compared values."""

from __future__ import annotations

import pytest

from logctl.admin.expressions.expressions import FaultyExpression, expression, filled
from logctl.admin.playbooks.model import values_of
from logctl.admin.playbooks.reader import read_playbook
from logctl.admin.playbooks.variables import PlaybookVariables
from logctl.common.errors import UsageError


def playbook(parameter="type: list", step="tell: hello", **options):
    text = f"name: a\ndescription: A.\nparameters: {{p: {{description: P., {parameter}}}}}\nsteps: [{{{step}}}]"
    return read_playbook(text, "a.yaml", **options)


@pytest.mark.parametrize(
    ("parameter", "given", "value"),
    [
        ("type: text, default: 1.10", None, "1.10"),
        ("type: text, choices: [1.10]", "1.10", "1.10"),
        ("type: number, default: 1.10", None, 1.1),
        ("type: list, default: [1, 1.10]", None, ["1", "1.10"]),
        ("type: list, items: integer, default: [1]", None, [1]),
        ("type: list, items: broker", "1, 2", [1, 2]),
        ("type: list", '["CN=a,O=b", "c"]', ["CN=a,O=b", "c"]),
        ("type: list", "[12],[ab]*", ["[12]", "[ab]*"]),
    ],
)
def test_a_parameter_gets_the_value_that_was_written(parameter, given, value):
    assert values_of(playbook(parameter), {"p": given}) == {"p": value}


@pytest.mark.parametrize(
    ("parameter", "given"),
    [("type: list", '["a",'), ("type: list, items: integer", "a"), ("type: text, items: text", "a")],
)
def test_a_wrong_list_is_refused(parameter, given):
    with pytest.raises(UsageError):
        values_of(playbook(parameter), {"p": given})


def test_topic_delete_takes_a_topic_by_its_written_name():
    [step] = playbook(step="change: topic delete, with: {topic: 1.10}").steps
    assert step.kind.arguments == {"topics": "1.10"}


@pytest.mark.parametrize(
    ("template", "wrong", "right"),
    [
        ("brokers.all(b, !({}))", "b.id in p", "string(b.id) in p"),
        ("topics.exists(t, t.internal || {})", "t.configs['a.b'] != -1", "t.configs['a.b'] != '-1'"),
        ("{} ? true : false", "true == p[0]", "'true' == p[0]"),
        ("{}", "cluster.controller in ['1', '2']", "cluster.controller in [1, 2]"),
        ("{}", "topics[0].internal == 'false'", "topics[0].internal == false"),
        ("{}", "p[0] in brokers.map(b, b.id)", "int(p[0]) in brokers.map(b, b.id)"),
        ("{}", "p == [1.5]", "p == ['1.5']"),
    ],
)
def test_unlike_types_are_refused_with_the_right_spelling(template, wrong, right):
    step = f'check: "{template}"'
    with pytest.raises(UsageError) as caught:
        playbook(step=step.format(wrong))
    assert f"write `{right}`" in caught.value.hint
    playbook(step=step.format(right))
    playbook(step=step.format(wrong), checks_fields=False)


@pytest.mark.parametrize(
    "condition",
    [
        "p[0] == 1 || p[0] == '1'",
        "brokers.all(b, b.id in p || string(b.id) in p)",
        "p[0] in [1, '1'] && p[0] != null && size(p) == 1.0",
        "(size(p) > 1 ? 1 : 'a') == 'a'",
        "p.map(x, int(x)).exists(p, p == 1)",
        "p[0] == 'a == 1' == true // p[0] == 1",
        "{'a': 1, 'b': true ? 'c' : 2}[p[0]] == 1e-3",
    ],
)
def test_a_comparison_that_can_hold_is_accepted(condition):
    playbook(step=f'check: "{condition}"')


def test_a_run_checks_the_types_of_its_values():
    variables = PlaybookVariables({"rows": [{"id": "1", "mixed": "a"}, {"id": None, "mixed": 1}]})
    assert variables.truth(expression("rows.exists(r, r.mixed == 1)"), None)
    assert PlaybookVariables({"t": {"a": "b"}}).truth(expression("!has(t.size) || t.size == 1"), None)
    with pytest.raises(FaultyExpression, match="compares text with a number"):
        variables.truth(expression("rows.all(r, r.id != 1)"), None)


def test_an_empty_list_and_empty_text_may_be_compared_with_numbers():
    playbook("type: list, default: []", 'check: "brokers.all(b, !(b.id in p))"')
    playbook("type: integer", "check: p != ''")
    assert not PlaybookVariables({"p": []}).truth(expression("1 in p"), None)
    with pytest.raises(FaultyExpression):
        PlaybookVariables({"p": ["1"]}).truth(expression("1 in p"), None)


@pytest.mark.parametrize(
    ("name", "written", "value"),
    [
        ("partitions", '"${2 * 3}"', 6),
        ("config", """{retention.ms: "${to_ms('1s')}"}""", {"retention.ms": 1000}),
        ("config", '''"${{'retention.ms': '30d'}}"''', {"retention.ms": "30d"}),
    ],
)
def test_an_argument_takes_an_expression_without_variables(name, written, value):
    [step] = playbook(step=f"change: topic create, with: {{topic: a, {name}: {written}}}").steps
    assert filled(step.kind.arguments[name], {}) == value
