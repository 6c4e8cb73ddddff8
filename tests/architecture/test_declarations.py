"""Only modules are loaded by name. Functions stand in typed records, where mypy and editors can follow them."""

from __future__ import annotations

import ast
import re

import pytest
from support.syntax_trees import IN_ONE_WORKER, nodes_of, syntax_trees

from logctl.admin.acls.acls import GrantCheck
from logctl.admin.changes.action import Action
from logctl.admin.changes.operation import DeletionBackup
from logctl.admin.changes.resource_kinds import AddedConsequences, ResourceKind, kind_modules, resource_kind
from logctl.admin.health.causes.hooks import BacklogFilter, GroupAdvice, HealthReader
from logctl.admin.health.causes.services import SERVICE_CHECKS
from logctl.admin.playbooks.model import QueryReader
from logctl.admin.plugins import declaration, declarations, group_prefixes, load_module, plugins
from logctl.admin.restoring.unfinished import RestoreEnds
from logctl.admin.state.hooks import StateFormat
from logctl.services.exporter.admin.prometheus import ServiceMetrics
from logctl.services.mirror.model import names as mirror_names
from logctl.services.sql.model import status as sql_status

pytestmark = [pytest.mark.slow, IN_ONE_WORKER]


def calls_of(*names):
    return [(path, call) for path, call in nodes_of(ast.Call) if getattr(call.func, "id", "") in names]


def modules_calling(*names):
    return {path.removesuffix(".py").replace("/", ".") for path, _ in calls_of(*names) if "/admin/" in path}


def test_no_text_names_a_function_of_a_module():
    modules = {path.removesuffix(".py").rpartition("/")[2] for path in syntax_trees()}
    functions = {node.name for _, node in nodes_of(ast.FunctionDef, ast.ClassDef)}
    named = [
        (path, node.value)
        for path, node in nodes_of(ast.Constant)
        if isinstance(node.value, str) and (match := re.fullmatch(r"(?:[\w.]*\.)?(\w+):(\w+)", node.value))
        if match[1] in modules and match[2] in functions
    ]
    assert named == []


def test_only_the_protocol_and_the_users_formats_take_a_computed_name_from_a_module():
    """The classes of messages have the names of Kafka's specification, and users name their own functions."""
    paths = {
        path
        for path, call in calls_of("getattr")
        if "module" in ast.unparse(call.args[0]) and not isinstance(call.args[1], ast.Constant)
    }
    assert paths == {"logctl/wire/api.py", "logctl/wire/stored/framing.py", "logctl/admin/records/user_functions.py"}


def test_each_kind_is_declared_once_and_listed_with_its_module():
    declared = [
        (kind.name, module) for module in modules_calling("ResourceKind") for kind in declarations(module, ResourceKind)
    ]
    assert sorted(declared) == sorted((name, load_module(module).__name__) for name, module in kind_modules().items())


def test_each_action_is_listed_by_the_kind_in_its_name():
    listed = [(kind, action) for kind in kind_modules() for action in resource_kind(kind).actions]
    assert [action.name for kind, action in listed if not action.name.startswith(f"{kind}.")] == []
    assert len({action.name for _, action in listed}) == len(listed)
    defined = {action for module in modules_calling("action", "Action") for action in declarations(module, Action)}
    assert [action.name for action in defined - {action for _, action in listed}] == []


def test_the_steps_of_admin_refer_to_their_actions():
    texts = {
        call.args[0].value
        for path, call in calls_of("Step", "Undo")
        if path.startswith("logctl/admin/") and call.args and isinstance(call.args[0], ast.Constant)
    }
    # Only the guard sees 'playbook'.
    assert texts == {"playbook"}


def test_each_module_that_a_service_names_has_its_declaration():
    named = [(check.module, HealthReader) for check in SERVICE_CHECKS.values()]
    for plugin in plugins():
        named += [
            (plugin.backlog_filter, BacklogFilter),
            (plugin.group_advice, GroupAdvice),
            (plugin.grant_check, GrantCheck),
            (plugin.metrics, ServiceMetrics),
            (plugin.deletion_backup, DeletionBackup),
            (plugin.restore_ends, RestoreEnds),
            *((module, AddedConsequences) for module in plugin.consequences.values()),
            *((field.module, QueryReader) for field in plugin.query_fields),
        ]
        assert all(
            section.name in declaration(section.module, StateFormat).readers for section in plugin.state_sections
        )
        assert all(load_module(command.catalogue) for command in plugin.commands if command.catalogue)
        assert all(load_module(command.shell).register for command in plugin.commands if command.shell)
        assert set(plugin.kinds_outside_cluster) <= plugin.resources.keys()
    assert all(declaration(module, record) for module, record in named if module)


def test_the_declared_group_prefixes_are_those_that_the_services_use():
    assert set(group_prefixes()) == {sql_status.GROUP_PREFIX, mirror_names.GROUP_PREFIX}


def test_the_runner_and_the_executor_name_no_action_and_no_kind():
    names = {*kind_modules(), *(action.name for kind in kind_modules() for action in resource_kind(kind).actions)}
    generic = ("logctl/admin/runner.py", "logctl/admin/changes/executor.py")
    assert set(generic) <= syntax_trees().keys()
    assert [
        (path, node.value) for path, node in nodes_of(ast.Constant) if path in generic and node.value in names
    ] == []
