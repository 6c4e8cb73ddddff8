"""How the subjects of state files compare with a registry, and which other subjects an apply deletes."""

import json
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.admin.changes.drift import LATEST_VERSION
from logctl.admin.state.files import load_state
from logctl.admin.state.kind_plan import empty_kind_plan
from logctl.admin.state.plan import ServiceOperations
from logctl.schemas.registry_client import RegisteredVersion
from logctl.services.registry.admin import state_files

SUBJECT = {"subject": "orders", "schema": '"int"', "format": "avro"}


@pytest.fixture
def planned(monkeypatch, tmp_path):
    """Each existing subject has the versions 1 and 2. `version`: the one with the declared schema."""

    def operations_of(entry=SUBJECT, existing=("orders",), version=2, checks_drift=False, deletes=False):
        registry = SimpleNamespace(
            subjects=lambda: list(existing),
            versions=lambda _: [1, 2],
            lookup=lambda name, source, **_: version and RegisteredVersion(name, version, 7, source),
            level=lambda _: "NONE",
        )
        fix_results(monkeypatch, state_files, registry_of=registry)
        path = tmp_path / "team.json"
        path.write_text(json.dumps({"owner": "team", "scope": {"schemas": ["o*"]}, "schemas": [entry]}))
        declared = load_state([str(path)], deletes=deletes)._replace(checks_drift=checks_drift)
        report = empty_kind_plan()
        operations = ServiceOperations([], [], report, [])
        state_files.add_operations(operations, fixed_session(), declared, needs_secrets=True)
        return operations

    return operations_of


@pytest.mark.parametrize(
    ("site", "versions", "unmet", "unrecorded"),
    [
        pytest.param({}, (2, 2), 0, {}, id="the latest version"),
        pytest.param({"checks_drift": True}, (2, 2), 0, {}, id="no drift"),
        pytest.param({"version": None}, (2, 3), 0, {}, id="an edit"),
        pytest.param({"existing": ()}, (0, 1), 0, {}, id="a new subject"),
        pytest.param({"version": 1}, (2, 1), 1, {}, id="an apply cannot return to an older version"),
        pytest.param({"version": 1, "checks_drift": True}, (2, 1), 0, {LATEST_VERSION: ("2", "1")}, id="drift"),
        pytest.param({"entry": {"subject": "orders", "compatibility": "FULL"}}, (0, 0), 0, {}, id="only a level"),
    ],
)
def test_a_declared_schema_that_is_not_the_latest_version_is_unmet_or_drift(planned, site, versions, unmet, unrecorded):
    operations = planned(**site)
    [compared] = operations.compared
    assert (compared.versions, len(operations.report.unmet), compared.unrecorded) == (versions, unmet, unrecorded)


@pytest.mark.parametrize(("kept", "registers"), [({LATEST_VERSION: "2"}, False), ({"compatibility": "NONE"}, True)])
def test_a_schema_is_not_registered_if_the_present_version_is_kept(planned, kept, registers):
    assert (planned().compared[0].keeping(kept).source is not None) == registers


@pytest.mark.parametrize(("deletes", "deleted"), [(True, [("old",)]), (False, [])])
def test_only_delete_removes_the_undeclared_subjects_in_scope(planned, deletes, deleted):
    operations = planned(existing=("orders", "old", "foreign"), deletes=deletes)
    assert [taken.operation[0] for taken in operations.taken] == deleted
