"""Which settings of a connector an apply of state files removes."""

import json
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.state.files import load_state
from logctl.admin.state.kind_plan import empty_kind_plan
from logctl.admin.state.plan import ServiceOperations
from logctl.admin.state.removals import Removals
from logctl.admin.team.field_values import PRIVATE
from logctl.services.connect.admin import state_files
from logctl.services.connect.admin.status import Connector

DECLARED = {"connector.class": "Sink"}
PRESENT = Connector("a", "sink", {**DECLARED, "name": "a", "dropped": "1", "by.hand": "2"})


@pytest.mark.parametrize(
    ("options", "kept", "left_behind_count", "strays_count"),
    [
        pytest.param({}, {"dropped": "1", "by.hand": "2"}, 1, 1, id="plain"),
        pytest.param({"prunes": True}, {"by.hand": "2"}, 0, 1, id="prune"),
        pytest.param({"deletes": True}, {}, 0, 0, id="delete"),
    ],
)
def test_prune_removes_the_dropped_settings_and_delete_all_undeclared_settings(
    tmp_path, monkeypatch, options, kept, left_behind_count, strays_count
):
    monkeypatch.setattr(state_files, "ConnectApi", lambda session: None)
    monkeypatch.setattr(state_files, "read_connectors", lambda api, names: {"a": PRESENT})
    monkeypatch.setattr(state_files, "validated", lambda session, operation: operation)
    path = tmp_path / "team.json"
    path.write_text(json.dumps({"owner": "team", "connectors": [{"name": "a", "config": DECLARED}]}))
    removals = Removals(earlier_fields={"connector/a": [PRIVATE + "dropped"]}, **options)
    declared = load_state([str(path)])._replace(removals=removals)
    report = SimpleNamespace(warnings=[], left_behind=[], strays=[])
    operations = ServiceOperations([], [], report, [])

    state_files.add_operations(operations, None, declared, needs_secrets=True)

    [operation] = operations.given
    assert [definition.config for definition in operation.definitions] == [DECLARED | kept]
    assert (len(report.left_behind), len(report.strays)) == (left_behind_count, strays_count)


@pytest.mark.parametrize(
    ("scope", "options", "deleted"),
    [
        pytest.param({"scope": {"connectors": ["o*"]}}, {}, [], id="plain"),
        pytest.param({"scope": {"connectors": ["o*"]}}, {"deletes": True}, [("old",)], id="delete"),
        pytest.param({}, {"prunes": True, "left_behind": {"connector/old": "team"}}, [("old",)], id="prune"),
    ],
)
def test_delete_removes_the_connectors_in_scope_and_prune_the_dropped_ones(
    tmp_path, monkeypatch, scope, options, deleted
):
    fix_results(monkeypatch, state_files, ConnectApi=None, read_connectors={}, connector_names=["old", "foreign"])
    monkeypatch.setattr(state_files, "validated", lambda session, operation: operation)
    path = tmp_path / "team.json"
    path.write_text(json.dumps({"owner": "team", "connectors": [{"name": "one", "config": DECLARED}], **scope}))
    operations = ServiceOperations([], [], empty_kind_plan(), [])
    declared = load_state([str(path)])._replace(removals=Removals(**options))

    state_files.add_operations(operations, None, declared, needs_secrets=True)

    assert [operation[0] for operation in operations.taken] == deleted


@pytest.mark.parametrize(("deletes", "nulls"), [(False, ("by.hand",)), (True, ())])
def test_only_delete_removes_an_undeclared_null_setting(tmp_path, monkeypatch, deletes, nulls):
    present = Connector("a", "sink", DECLARED, nulls=("by.hand",))
    fix_results(monkeypatch, state_files, ConnectApi=None, read_connectors={"a": present})
    monkeypatch.setattr(state_files, "validated", lambda session, operation: operation)
    path = tmp_path / "team.json"
    path.write_text(json.dumps({"owner": "team", "connectors": [{"name": "a", "config": DECLARED}]}))
    operations = ServiceOperations([], [], empty_kind_plan(), [])
    declared = load_state([str(path)])._replace(removals=Removals(deletes=deletes))

    state_files.add_operations(operations, None, declared, needs_secrets=True)

    assert operations.given[0].definitions[0].nulls == nulls
