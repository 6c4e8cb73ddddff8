"""A call that passes lint can be evaluated."""

import json
import random

import pytest
from markdown_it import MarkdownIt

from logctl.admin.expressions.fields import InvalidPlaybook
from logctl.admin.expressions.functions import FUNCTIONS, STANDARD_CALLS
from logctl.admin.playbooks.reader import read_playbook


def linted(text):
    steps = [{"change": "topic create", "with": {"topic": "a"}, "register": "made"}, {"check": text}]
    return read_playbook(json.dumps({"name": "a", "description": "A.", "steps": steps}), "a").steps[1].kind.condition


def test_the_library_evaluates_every_call_that_lint_accepts():
    for example in (*STANDARD_CALLS, *(function.example for function in FUNCTIONS.values())):
        assert linted(example).value({}) is not None
    assert linted("to_ms(timestamp('1970-01-02T00:00:00Z')) == to_ms('1d') && 1 in ([1])").truth({})


@pytest.mark.parametrize(
    "text",
    [
        "today()",
        "now(1)",
        "'a'.lower()",
        "startsWith('a', 'b')",
        "to_ms('7 fortnights')",
        "duration('7d')",
        "'a'.matches('(')",
        "made.chnged",
        "now_ms.hours",
    ],
)
def test_lint_refuses_what_would_fail_in_the_run(text):
    with pytest.raises(InvalidPlaybook):
        linted(text)


def test_markdown_shows_any_name_as_that_text():
    chance = random.Random(1)
    parts = [*"_*`[]()<>|~\\&#! a", "__", "&amp;", "<b>", "[x](y)", "a_b"]
    for _ in range(500):
        name = f"x{''.join(chance.choices(parts, k=8))}x"
        [inline] = MarkdownIt("gfm-like", {"linkify": False}).parseInline(FUNCTIONS["markdown"].call(name))
        assert [(token.type, token.content) for token in inline.children] == [("text", name)]
