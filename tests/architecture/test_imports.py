"""The rules about single imports. `.importlinter` has the layers."""

from __future__ import annotations

import ast
import re
import sys
import tomllib
from collections.abc import Iterator
from graphlib import TopologicalSorter
from typing import NamedTuple

import pytest
from support.syntax_trees import IN_ONE_WORKER, ROOT, syntax_trees

from logctl.services.registry.model.packages import PACKAGES

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

PACKAGE_OF_MODULE = {"google": "protobuf", "grpc_tools": "grpcio-tools", "re2": "google-re2", "yaml": "pyyaml"}


class Import(NamedTuple):
    source: str
    target: str
    for_types: bool


@pytest.fixture(scope="module")
def modules() -> dict[str, ast.Module]:
    return {
        path.removesuffix(".py").removesuffix("/__init__").replace("/", "."): tree
        for path, tree in syntax_trees().items()
    }


@pytest.fixture(scope="module")
def imports(modules) -> list[Import]:
    def imports_in(source: str, node: ast.AST, for_types: bool) -> Iterator[Import]:
        for child in ast.iter_child_nodes(node):
            if isinstance(child, ast.Import):
                yield from (Import(source, alias.name, for_types) for alias in child.names)
            elif isinstance(child, ast.ImportFrom):
                assert child.level == 0, f"{source} has a relative import"
                for name in (f"{child.module}.{alias.name}" for alias in child.names):
                    yield Import(source, name if name in modules else str(child.module), for_types)
            elif not isinstance(child, ast.expr):
                is_guard = isinstance(child, ast.If) and getattr(child.test, "id", "") == "TYPE_CHECKING"
                yield from imports_in(source, child, for_types or is_guard)

    return [entry for name, tree in modules.items() for entry in imports_in(name, tree, False)]


def test_every_imported_module_of_logctl_exists(imports, modules) -> None:
    assert [entry for entry in imports if entry.target.split(".")[0] == "logctl" and entry.target not in modules] == []


def test_no_files_import_each_other_except_for_types(imports) -> None:
    """Imports inside functions count, and so do rings of more than two files."""
    graph = TopologicalSorter()
    for source, target, for_types in imports:
        if not for_types and source != target:
            graph.add(source, target)
    graph.prepare()  # the CycleError names the ring
    assert graph.is_active()


def test_every_package_that_is_imported_or_required_is_declared_for_users(imports) -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    extras = [lines for name, lines in project["optional-dependencies"].items() if name not in ("test", "dev")]
    declared = {re.split(r"[^\w-]", line)[0] for lines in (project["dependencies"], *extras) for line in lines}
    modules = {entry.target.split(".")[0] for entry in imports} - sys.stdlib_module_names
    modules -= {"logctl", "pytest"}  # only pytest loads the plugin that imports it
    imported = {PACKAGE_OF_MODULE.get(module, module.replace("_", "-")) for module in modules}
    assert {*imported, *PACKAGES.values()} - declared == set()
