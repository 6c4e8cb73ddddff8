"""The files generated from the commands are current, and every command and option is documented with an example."""

from __future__ import annotations

import shlex
from functools import cache

import jsonschema
import pytest

from logctl.cli.completion.complete import TREE, locate
from tools import completion_tree
from tools.cli_page import INDEX, PAGES, SCHEMAS, Command, commands, index, pages, schemas

GENERATE = "generate it again: .ci/generate"
COMMANDS = commands()
command_tree = cache(completion_tree.command_tree)
"""Made once: it takes half a second."""


def test_the_index_of_commands_is_current() -> None:
    assert INDEX.read_text(encoding="utf-8") == index(), GENERATE


def test_the_page_of_each_noun_is_current() -> None:
    assert {path.name: path.read_text(encoding="utf-8") for path in PAGES.iterdir()} == pages(), GENERATE


def test_the_schemas_are_current() -> None:
    wanted = schemas()
    assert {path.name for path in SCHEMAS.iterdir()} == set(wanted), GENERATE
    for name, text in wanted.items():
        assert (SCHEMAS / name).read_text(encoding="utf-8") == text, GENERATE


@pytest.mark.slow
def test_the_schemas_are_valid() -> None:
    for text in schemas().values():
        jsonschema.Draft202012Validator.check_schema(jsonschema.validators.json.loads(text))


def test_the_tree_that_completion_reads_is_current() -> None:
    assert TREE.read_text(encoding="utf-8") == completion_tree.text_of(command_tree()), GENERATE


def has_example_of_itself(command: Command, tree: dict) -> bool:
    examples = (command.click.help or "").partition("Example")[2].splitlines()
    calls = [part for line in examples for part in line.split("|") if command.path in part.partition("#")[0]]
    return bool(calls) and ["logctl", *locate(tree, [*shlex.split(calls[0])[1:], ""]).path] == command.path.split()


def test_every_command_has_an_example_of_itself() -> None:
    tree = command_tree()
    assert [command.path for command in COMMANDS if not has_example_of_itself(command, tree)] == []


def test_every_option_has_a_help_text() -> None:
    options = [(command.path, option) for command in COMMANDS for option in command.click.params]
    assert [(path, option.name) for path, option in options if not option.hidden and not option.help] == []
