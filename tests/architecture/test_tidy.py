"""Style as a test: sizes that creep, words that do not belong."""

from __future__ import annotations

import ast
import re
import subprocess
from pathlib import Path

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

ROOT = Path(__file__).parents[2]
SOURCES = sorted((ROOT / "logctl").rglob("*.py"))

LONGEST_FUNCTION = 60
LONGEST_FILE = 600

# Each exception has its reason; an entry that is no longer needed fails the test, so the list can only shrink.
LONG_FUNCTIONS_WITH_A_REASON: dict[str, str] = {}


def body_lines(function) -> int:
    """Count the lines after the signature and the docstring."""
    body = function.body[1:] if ast.get_docstring(function) else function.body
    return function.end_lineno - body[0].lineno + 1 if body else 0


def test_functions_stay_short() -> None:
    functions = nodes_of(ast.FunctionDef, ast.AsyncFunctionDef)
    every = [(f"{path}:{node.name}", body_lines(node)) for path, node in functions]
    long = {name for name, lines in every if lines > LONGEST_FUNCTION}
    assert long == set(LONG_FUNCTIONS_WITH_A_REASON)


def test_files_stay_short() -> None:
    assert [path for path in SOURCES if path.read_text(encoding="utf-8").count("\n") > LONGEST_FILE] == []


def test_every_file_begins_with_a_docstring() -> None:
    assert [path for path in SOURCES if not path.read_text(encoding="utf-8").startswith(('"""', 'r"""'))] == []


@pytest.mark.integration
def test_nothing_tracked_names_a_folder_of_the_machine_it_was_written_on() -> None:
    tracked = subprocess.run(["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True, check=True).stdout
    foreign = re.compile(r"(?<![\w.$}/])/(?:work|root|home/\w+|tmp/\w+)/")
    for name in filter(None, tracked.split("\0")):
        path = ROOT / name
        if not path.is_file():
            continue
        try:
            text = path.read_text(encoding="utf-8")
        except UnicodeDecodeError:
            continue
        found = foreign.search(text)
        assert found is None, f"{name}: {found and found.group()}"
