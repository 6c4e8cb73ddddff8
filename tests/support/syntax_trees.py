"""The syntax trees of the product's files, parsed once for all tests of a process. Tests must not change a tree."""

from __future__ import annotations

import ast
import gc
from functools import cache
from pathlib import Path
from typing import Final

import pytest

ROOT: Final = Path(__file__).parents[2]
IN_ONE_WORKER: Final = pytest.mark.xdist_group("syntax trees")
"""The mark of the files that read the trees: parsing takes seconds in each worker."""


@cache
def syntax_trees() -> dict[str, ast.Module]:
    """Return the tree of each file by its path from the repository's root, such as `logctl/wire/api.py`."""
    paths = sorted((ROOT / "logctl").rglob("*.py"))
    gc.disable()  # the trees stay to the end, and each full collection would visit their million nodes
    try:
        return {path.relative_to(ROOT).as_posix(): ast.parse(path.read_bytes(), path) for path in paths}
    finally:
        gc.freeze()
        gc.enable()


def nodes_of[Node: ast.AST](*classes: type[Node]) -> list[tuple[str, Node]]:
    """Return each node of exactly these classes with the path of its file: `nodes_of(ast.Call)`."""
    return [entry for node_class in classes for entry in _nodes_by_class().get(node_class, [])]


@cache
def _nodes_by_class() -> dict[type[ast.AST], list[tuple[str, ast.AST]]]:
    nodes: dict[type[ast.AST], list[tuple[str, ast.AST]]] = {}
    for path, tree in syntax_trees().items():
        for node in ast.walk(tree):
            nodes.setdefault(type(node), []).append((path, node))
    return nodes
