"""The code that all changes share names no action. What differs between actions is in their facts and their kinds."""

from __future__ import annotations

import ast
from importlib import import_module

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of, syntax_trees

from logctl.admin.changes import action_groups
from logctl.admin.changes.resource_kinds import kind_modules, resource_kind
from logctl.admin.rules.plan_check import GROUP_READ

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]

GENERIC = (
    "logctl/admin/changes/",
    "logctl/admin/journal/",
    "logctl/admin/runner.py",
    "logctl/admin/effects/assessment.py",
)
TABLES = ("logctl/admin/changes/action_groups.py", "logctl/admin/journal/shared_actions.py")


def is_generic(path: str) -> bool:
    return path.startswith(GENERIC) and path not in TABLES


def declared_actions() -> set[str]:
    return {action.name for kind in kind_modules() for action in resource_kind(kind).actions}


@pytest.fixture(scope="module")
def names() -> set[str]:
    """The names of all actions, also of those that only the guard sees, and their prefixes such as 'topic.'."""
    actions = declared_actions() | {GROUP_READ.action, "record.produce", "record.perf"}
    assert "topic.create" in actions
    return actions | {f"{name.partition('.')[0]}." for name in actions}


def test_generic_code_has_no_name_of_an_action(names: set[str]) -> None:
    constants = ((path, node) for path, node in nodes_of(ast.Constant) if is_generic(path))
    assert [f"{path}:{node.lineno}: {node.value}" for path, node in constants if node.value in names] == []


def test_generic_code_imports_no_name_of_an_action(names: set[str]) -> None:
    modules = (import_module(path.removesuffix(".py").replace("/", ".")) for path in syntax_trees() if is_generic(path))
    values = ((module.__name__, value) for module in modules for value in vars(module).values())
    assert [(module, value) for module, value in values if isinstance(value, str) and value in names] == []


def test_the_groups_of_actions_name_declared_actions() -> None:
    grouped = {name for title, group in vars(action_groups).items() if title.isupper() for name in group}
    assert grouped - declared_actions() == set()
