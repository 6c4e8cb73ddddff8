"""Each action declares its arguments as a TypedDict, so that mypy checks the action and the builder of its step."""

from __future__ import annotations

import ast
import inspect
from functools import partial
from typing import Any, is_typeddict

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of

from logctl.admin.changes.resource_kinds import kind_modules, resource_kind

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]


def arguments_type(action: Any) -> Any:
    function = inspect.unwrap(action)
    while isinstance(function, partial):
        function = function.func
    return function.__globals__.get(function.__annotations__["arguments"])


def test_every_action_takes_a_typed_dict() -> None:
    actions = {action.name: action.function for kind in kind_modules() for action in resource_kind(kind).actions}
    assert "topic.create" in actions
    assert [name for name, action in actions.items() if not is_typeddict(arguments_type(action))] == []


def test_no_step_is_built_with_a_plain_dictionary() -> None:
    """An empty dictionary belongs to a step that only the guard sees, and that has no action."""
    untyped = [
        f"{path}:{call.lineno}"
        for path, call in nodes_of(ast.Call)
        if isinstance(call.func, ast.Name) and call.func.id in ("Step", "Undo")
        for argument in call.args
        if isinstance(argument, ast.Dict) and argument.keys
    ]
    assert untyped == []
