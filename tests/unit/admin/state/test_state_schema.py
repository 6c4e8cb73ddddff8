"""The editor's schema of state files."""

import re
from pathlib import Path

import pytest
import yaml
from jsonschema import Draft202012Validator

from tools.state_schema import state_schema


@pytest.fixture(scope="module")
def validator():
    Draft202012Validator.check_schema(schema := state_schema())
    return Draft202012Validator(schema)


def test_the_examples_of_the_manual_are_valid(validator):
    pages = (Path(__file__).parents[4] / "docs").rglob("*.md")
    blocks = [block for page in pages for block in re.findall(r"(?s)```yaml\n(.*?)```", page.read_text("utf-8"))]
    examples = [block for block in blocks if re.search(r"(?m)^owner:", block)]
    assert len(examples) >= 5
    for example in examples:
        validator.validate(yaml.safe_load(example))


@pytest.mark.parametrize(
    "section",
    [
        "topcis: []",
        "topics: [orders]",
        "topics: [{name: a, partitions: many}]",
        "acls: [{preset: producer, principal: 'User:a', group: a}]",
        "quotas: [{user: a, limits: {producer_rate: 1}}]",
    ],
)
def test_a_mistake_is_invalid(validator, section):
    assert not validator.is_valid(yaml.safe_load(f"owner: a\n{section}"))
