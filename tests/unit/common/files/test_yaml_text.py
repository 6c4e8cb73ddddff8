"""Ordinary YAML is read whole, and YAML without bounds is refused."""

from __future__ import annotations

from random import Random

import pytest
import yaml

from logctl.admin.changes.documents import documents_in
from logctl.admin.contexts.context_file import parse
from logctl.admin.state.files import declared_in
from logctl.common.errors import UsageError
from logctl.common.files import yaml_text
from logctl.common.files.yaml_text import compose, load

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


@pytest.mark.parametrize(
    "value",
    ["!Secr3t", "!env Secr3t", "!Secr3t!x", "!Secr3t{", "! Secr3t", "!", "!!binary Secr3t", "!Secr3t [a]", "!!str {}",
     "&Secr3t", "*Secr3t"],
)  # fmt: skip
def test_a_value_that_yaml_would_drop_is_refused_with_its_line_and_not_quoted(value: str) -> None:
    with pytest.raises(UsageError, match=r"^f\.yaml:2: ") as refused:
        compose(f"user: ann\npassword: {value}\n", "f.yaml")
    assert "Secr3t" not in refused.value.message
    assert "quote the value" in refused.value.hint


def test_a_null_tag_does_not_drop_a_value() -> None:
    with pytest.raises(UsageError, match=r"f\.yaml:2"):
        load("a: 1\nb: !!null Secr3t", "f.yaml")


def test_tags_that_state_a_type_are_read() -> None:
    text = "!!map {a: !!str 1, b: !!str null, c: !!int '2', d: !!seq [!!null '', ! '*', '!x'], e: !!bool 'true'}"
    assert load(text, "f.yaml") == {"a": "1", "b": "null", "c": 2, "d": [None, "*", "!x"], "e": True}


@pytest.mark.parametrize("seed", range(30))
def test_what_pyyaml_writes_is_read_back(seed: int) -> None:
    random = Random(seed)
    scalars = [None, True, 7, 0.5, "", "~", "no", "<<", "=", "!a", "&a", "1", "a: b\nc", "Zoë 🙂" * 900, ["shared"]]

    def value(depth: int) -> object:
        if not depth or random.random() < 0.2:
            return random.choice(scalars)
        entries = {str(random.choice(scalars))[:9]: value(depth - 1) for _ in range(random.randrange(5))}
        return random.choice([entries, list(entries.values())])

    document = value(4)
    style = random.choice([None, None, '"'])
    text = yaml.safe_dump(document, default_flow_style=seed % 2 == 0, default_style=style, allow_unicode=True)
    assert load(text, "f.yaml") == document


@pytest.mark.parametrize(
    ("limit", "largest", "larger"),
    [("VALUES_MAX", "a: [b, c]", "a: [b, c]\n--- d"), ("_ENTRIES_MAX", "[a, b, c, d, e]", "[a, b, c, d, e, f]")],
)
def test_reading_stops_at_the_first_value_beyond_a_limit(monkeypatch, limit: str, largest: str, larger: str) -> None:
    monkeypatch.setattr(yaml_text, limit, 5)
    assert len(compose(largest, "f.yaml")) == 1
    with pytest.raises(UsageError, match=r"has more than \S+ values"):
        compose(f"{larger}\n--- ]", "f.yaml")
