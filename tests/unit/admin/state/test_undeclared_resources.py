"""Which undeclared resources of a service an apply removes, and what it does when a service cannot be read."""

import json
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, fix_results, offline_session
from support.fakes.state_site import ownership_of

from logctl.admin.journal.applied import Applied
from logctl.admin.state import imports, plan_rights
from logctl.admin.state.files import load_state
from logctl.admin.state.kind_plan import empty_kind_plan, removed_names
from logctl.admin.state.three_way import LastApplied
from logctl.common.errors import AccessDenied, OperationFailed, Unreachable

APPLY = imports.ApplyFiles((), False, {}, None)
SCOPE = {"scope": {"connectors": ["shop-*"]}}
SINK = {"name": "shop-sink", "config": {"connector.class": "Sink"}}


@pytest.fixture
def declare(tmp_path):
    def load(*, dropped=(), **sections):
        (path := tmp_path / "a.json").write_text(json.dumps({"owner": "shop", **sections}))
        declared = load_state([str(path)], deletes=True)
        return declared._replace(removals=declared.removals._replace(left_behind=dict.fromkeys(dropped, "shop")))

    return load


@pytest.mark.parametrize(("sections", "removed", "warnings"), [({"connectors": []}, ("shop-old",), 0), ({}, (), 1)])
def test_a_scope_deletes_only_if_its_owner_has_the_section(declare, sections, removed, warnings):
    report = empty_kind_plan()
    assert removed_names(report, declare(**SCOPE, **sections), "connectors", ["shop-old", "mail"]) == removed
    assert len(report.warnings) == warnings


def with_service_down(monkeypatch, declared):
    service = SimpleNamespace(add_operations=None)
    fix_results(monkeypatch, service, add_operations=Raised(Unreachable("down")))
    fix_results(monkeypatch, imports, declaration=service)
    return APPLY._services(offline_session(), declared).report


@pytest.mark.parametrize("sections", [SCOPE, {"connectors": [SINK]}])
def test_an_apply_fails_without_a_service_that_its_files_use(monkeypatch, declare, sections):
    with pytest.raises(Unreachable):
        with_service_down(monkeypatch, declare(**sections))


def test_the_dropped_resources_of_an_unreadable_service_stay_recorded_unless_they_are_let_go(monkeypatch, declare):
    declared = declare(dropped=["connector/old", "connector/free", "topic/t"], unmanaged={"connectors": ["free"]})
    report = with_service_down(monkeypatch, declared)
    assert (report.still_recorded, len(report.unverified)) == ({"connector/old"}, 1)


@pytest.mark.parametrize(("options", "expected"), [({}, False), ({"prune": True}, True), ({"on_drift": "keep"}, True)])
def test_files_for_services_alone_need_the_applied_values_only_for_an_option(declare, options, expected):
    assert APPLY._replace(**options)._needs_record(declare(connectors=[SINK])) is expected


@pytest.mark.parametrize(("reverts", "removed"), [((), []), (("connector/shop-fix",), ["shop-fix"])])
def test_a_connector_that_is_kept_as_drift_is_not_deleted(monkeypatch, declare, reverts, removed):
    def add_operations(operations, _, declared, **options):
        removed_names(operations.report, declared, "connectors", ["shop-fix"])

    fix_results(monkeypatch, imports, declaration=SimpleNamespace(add_operations=add_operations))
    apply, declared = APPLY._replace(on_drift="keep", reverts=reverts), declare(**SCOPE, connectors=[])
    operations = apply._services(session := offline_session(), declared)
    last = LastApplied({"topic/t": Applied("topic/t", owner="shop")})
    keeping = apply._keeping_drift(session, declared, operations, last, ownership_of(declared, {}))
    assert [name for _, name, _ in keeping.report.removed] == removed


def test_a_drift_check_fails_until_an_owner_of_the_files_was_applied(declare):
    declared = declare(topics=[{"name": "t"}])
    entries = {"topic/t": Applied("topic/t", {"exists": "true"}, declared=["exists"], owner="shop")}
    imports._require_earlier_apply(ownership_of(declared, entries))
    with pytest.raises(OperationFailed):
        imports._require_earlier_apply(ownership_of(declared, {}))


@pytest.mark.parametrize(
    ("kafka_name", "paths", "is_named"),
    [
        ("TOPIC_AUTHORIZATION_FAILED", ("a.json", "."), True),
        ("TOPIC_AUTHORIZATION_FAILED", ("a.json", "-"), False),
        ("SASL_AUTHENTICATION_FAILED", ("a.json",), False),
    ],
)
def test_missing_rights_are_named_if_the_files_can_be_read_again(monkeypatch, tmp_path, kafka_name, paths, is_named):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "a.json").write_text('{"owner": "shop", "topics": [{"name": "t"}]}')
    fix_results(monkeypatch, plan_rights, cluster_operations=0, topic_operations={"t": 0})
    error = AccessDenied("denied")
    error.kafka_name = kafka_name
    APPLY._replace(paths=paths).explain_denial(error, offline_session(client=SimpleNamespace(principal="User:a")))
    assert ("acl grant --principal User:a" in (error.hint or "")) is is_named
    assert "every broker" not in (error.hint or "")
