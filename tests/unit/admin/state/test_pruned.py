"""The undo of an apply puts back the records of the ACLs and quotas that the apply has pruned."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied
from logctl.admin.state import pruned


@pytest.mark.parametrize(("kind", "is_restored"), [("acl", True), ("quota", True), ("topic", False)])
def test_a_resource_that_comes_back_is_recorded_again(monkeypatch, kind, is_restored):
    resource, added = Resource(kind, "billing"), []
    kept = SimpleNamespace(readable=lambda _: {pruned.applied_name(resource): "record"})
    monkeypatch.setattr(pruned, "_PRUNED", kept)
    monkeypatch.setattr(pruned, "APPLIED", SimpleNamespace(read=lambda _: {}, add=lambda _, new: added.extend(new)))
    fix_results(monkeypatch, pruned, _is_apply=True)
    pruned.restore_pruned_records(None, Plan("", (Change(resource, None, {}),)), "plan")
    assert added == ["record"] * is_restored


@pytest.mark.parametrize(("forgotten", "kept"), [(["acl/a", "topic/t"], ["acl/a"]), (["topic/t"], [])])
def test_only_the_records_of_removed_access_are_kept_and_without_values(monkeypatch, forgotten, kept):
    stored, added = {name: Applied(name, {"exists": "true"}) for name in ("acl/a", "acl/b", "topic/t")}, []
    monkeypatch.setattr(pruned, "_PRUNED", SimpleNamespace(add=lambda _, new: added.extend(new)))
    monkeypatch.setattr(pruned, "APPLIED", SimpleNamespace(stored=lambda _: []))
    fix_results(monkeypatch, pruned, newest_entries=stored)
    changes = tuple(Change(Resource(*name.split("/")), {}, None) for name in stored)
    pruned.keep_pruned_records(None, Plan("", changes), forgotten)
    assert [(entry.name, entry.values) for entry in added] == [(name, {}) for name in kept]
