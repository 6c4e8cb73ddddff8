"""Commands that are named in hints, tables and pages are there."""

from __future__ import annotations

import ast
import re
import shlex
from pathlib import Path
from typing import Any

import pytest
from support.command_parser import UNKNOWN, suggestion_fault

from logctl.admin.catalogue.needed_apis import commands_by_api
from logctl.cli.completion import complete
from logctl.client.capabilities import CAPABILITIES

ROOT = Path(__file__).parents[2]
TREE = complete.tree()
FILES = sorted([*ROOT.glob("logctl/**/*.py"), ROOT / "README.md", *ROOT.glob("docs/**/*.md")])


def missing(words: list[str]) -> str | None:
    """The first of the words that is none of logctl's, or nothing when they lead to a command."""
    place: dict[str, Any] = TREE
    for word in words:
        if "commands" not in place or not re.fullmatch(r"[a-z][a-z-]*", word):
            return None
        if word not in place["commands"]:
            return None if "arguments" in place else word
        place = place["commands"][word]
    return None


def unknown_commands(path: Path) -> list[str]:
    text = path.read_text(encoding="utf-8")
    nouns = "|".join([*TREE["commands"], *TREE["parents"]])
    lines = re.findall(r"`logctl ([^`\n]+)`", text) + re.findall(rf"(?m)^ *(?:\$ )?logctl ((?:{nouns}) .*)$", text)
    lines = [line for line in lines if "# exits with 2" not in line and "${" not in line]
    return [line for line in lines if missing(line.removeprefix("help ").split()) is not None]


def test_every_command_that_is_named_exists() -> None:
    assert {path: lines for path in FILES if (lines := unknown_commands(path))} == {}


def test_what_depends_on_an_api_exists() -> None:
    by_api = commands_by_api()
    assert by_api.keys() <= CAPABILITIES.keys()
    assert {"quota set", "quota import"} <= set(by_api["AlterClientQuotas"])
    named = {command for commands in by_api.values() for command in commands}
    assert not {command: word for command in named if (word := missing(command.split())) is not None}


def text_of(node: ast.AST) -> str:
    """Return a string of the source, with UNKNOWN for each computed part."""
    if isinstance(node, ast.JoinedStr):
        return "".join(map(text_of, node.values))
    return node.value if isinstance(node, ast.Constant) and isinstance(node.value, str) else UNKNOWN


def suggested_in(node: ast.AST) -> list[list[str]]:
    """Return the command lines in a sentence, in a list of words, or in a remedy."""
    match node:
        case ast.JoinedStr() | ast.Constant(value=str()):
            text = text_of(node).replace("...", UNKNOWN)
            lines = re.findall(r"`logctl ([^`]+)`", text) + re.findall(r"^next: logctl ([^;,`(]+)", text)
            return [shlex.split(re.sub(r"[][]| [|>] .*", "", line)) for line in lines]
        case (
            ast.List(elts=[ast.Constant(value="logctl"), *words])
            | ast.Call(func=ast.Name(id="read_remedy"), args=[_, ast.List(elts=words), *_])
        ):
            return [list(map(text_of, words))]
    return []


@pytest.mark.slow
def test_every_suggested_command_parses() -> None:
    sources = (path.read_text(encoding="utf-8") for path in FILES if path.suffix == ".py")
    trees = (ast.parse(source) for source in sources if re.search(r'logctl[ "]|read_remedy', source))
    lines = [words for tree in trees for node in ast.walk(tree) for words in suggested_in(node)]
    assert len(lines) > 100
    assert {" ".join(words): fault for words in lines if (fault := suggestion_fault(words))} == {}
