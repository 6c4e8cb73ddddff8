"""The types of parameters, arguments and compared values."""

from __future__ import annotations

import pytest

from logctl.admin.playbooks.parameters import values_of
from logctl.admin.playbooks.reader import read_playbook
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
