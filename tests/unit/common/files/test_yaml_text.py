"""Ordinary YAML is read whole, and YAML without bounds is refused."""

from __future__ import annotations

import pytest

from logctl.admin.changes.documents import documents_in
from logctl.admin.contexts.context_file import parse
from logctl.admin.state.files import declared_in
from logctl.common.errors import UsageError
from logctl.common.files.yaml_text import compose

DOUBLING = "a0: &a0 [x]\n" + "".join(f"a{n + 1}: &a{n + 1} [*a{n}, *a{n}]\n" for n in range(40))


def test_own_fields_win_over_merged_fields_and_the_first_merge_over_the_second() -> None:
    text = """
    owner: ops
    topics:
      - {name: a, configs: &short {retention.ms: 1, segment.ms: 1}}
      - {name: b, configs: &long {segment.ms: 2, flush.ms: 2}}
      - {name: c, configs: {retention.ms: 3, <<: [*short, *long]}}
    """
    last = declared_in(documents_in(text, "state.yaml")).items[-1].wanted
    assert last.configs == {"retention.ms": "3", "segment.ms": "1", "flush.ms": "2"}


def test_an_error_in_a_setting_has_its_position_once() -> None:
    with pytest.raises(UsageError) as refused:
        declared_in(documents_in("{owner: o, topics: [{name: a, configs: {x: [1]}}]}", "state.yaml"))
    assert refused.value.message == "state.yaml:1: topics[0].configs.x: a setting must have a single value"


@pytest.mark.parametrize(
    ("text", "message"),
    [("- " * 200, "nested too deeply"), (DOUBLING, "alias"), ("&a {b: *a}", "alias"), ("<<: 1", "needs a mapping")],
    ids=["deep", "doubling", "cycle", "scalar"],
)
def test_yaml_that_cannot_be_unfolded_is_refused(text: str, message: str) -> None:
    with pytest.raises(UsageError, match=message):
        compose(text, "f.yaml")


def test_a_second_document_of_contexts_is_refused_unless_it_is_empty() -> None:
    assert parse("contexts: {prod: {}}\n---\n", "contexts.yaml", {}) == (None, {"prod": {}})
    with pytest.raises(UsageError, match="line 3: a second YAML document"):
        parse("contexts: {prod: {}}\n---\ncontexts: {stage: {}}", "contexts.yaml", {})


@pytest.mark.parametrize("spelling", ["True", "YES", "On"])
def test_an_inventory_takes_each_spelling_of_true(spelling: str) -> None:
    _, found = parse(f"contexts: {{c: {{node_defaults: {{sudo: {spelling}}}}}}}", "f", {"node_defaults": ()})
    assert found["c"]["node_defaults"] == {"sudo": spelling.lower()}
