"""Which version numbers an import gives, and when a declared schema is not its subject's latest."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.operation import Risk
from logctl.schemas.registry_client import RegisteredVersion, SchemaReference, SchemaSource
from logctl.services.registry.admin import import_plan, state_files
from logctl.services.registry.admin.export_folder import ExportedSubject, RegistryExport
from logctl.services.registry.admin.schema_versions import PLACEHOLDER_SUBJECT as MARK

SOURCE = SchemaSource("AVRO", '"int"')


def versions(ids_by_subject):
    return {
        name: [RegisteredVersion(name, number, schema_id, SOURCE) for number, schema_id in enumerate(ids, 1)]
        for name, ids in ids_by_subject.items()
    }


@pytest.mark.parametrize(
    ("exported", "present", "numbers", "warnings"),
    [
        pytest.param({"s": [1, 2]}, {"s": [1, 9]}, {"s": [1, 2]}, 0, id="no mirror: the conflict stays"),
        pytest.param({"s": [1, 2]}, {"s": [1, 9], MARK: [8]}, {"s": [1, 3]}, 1, id="a mirror's registry"),
        pytest.param({"s": [1, 2], MARK: [8]}, {"s": [1, 9]}, {"s": [1, 3], MARK: [1]}, 1, id="a mirror's export"),
        pytest.param({"s": [2]}, {"s": [9], MARK: [8, 20]}, {"s": [2]}, 1, id="new on both since the mirror's start"),
        pytest.param({"s": [2]}, {"s": [3], MARK: [8]}, {"s": [1]}, 0, id="an older namesake"),
        pytest.param({MARK: [5]}, {MARK: [8]}, {}, 0, id="the registry keeps its own placeholder"),
        pytest.param({MARK: [8]}, {MARK: [8]}, {MARK: [1]}, 0, id="the same placeholder"),
    ],
)
def test_an_import_continues_a_subject_only_between_a_mirrors_registries(
    monkeypatch, exported, present, numbers, warnings
):
    fix_results(monkeypatch, import_plan, versions_by_subject=versions(present))
    export = RegistryExport(
        [ExportedSubject(name, {}, one, frozenset()) for name, one in versions(exported).items()], {}
    )
    continued, sentences = import_plan.continued_export(
        SimpleNamespace(versions=lambda name, **_: present.get(name)), export
    )
    assert {subject.name: [entry.version for entry in subject.versions] for subject in continued.subjects} == numbers
    assert len(sentences) == warnings


@pytest.mark.parametrize(
    ("declared", "is_deleted", "with_deleted", "changing", "expected"),
    [
        pytest.param(2, False, False, [], 2, id="the latest"),
        pytest.param(1, False, False, [], 1, id="an older version"),
        pytest.param(None, False, True, [], None, id="an edit"),
        pytest.param(3, True, True, [], 3, id="a deleted version is drift"),
        pytest.param(3, True, False, [], None, id="a deleted version is registered again"),
        pytest.param(1, False, False, ["address"], None, id="follows a subject that changes"),
    ],
)
def test_a_declared_schema_is_compared_with_the_latest_version(
    monkeypatch, declared, is_deleted, with_deleted, changing, expected
):
    def lookup(name, source, deleted=False):
        return RegisteredVersion(name, declared, 7, source) if declared and (deleted or not is_deleted) else None

    fix_results(monkeypatch, state_files, with_numbered_references=SOURCE)
    source = SOURCE._replace(references=(SchemaReference("Address", "address", -1),))
    registry = SimpleNamespace(lookup=lookup, versions=lambda _: [1, 2])
    subject = state_files.DeclaredSubject("s", source, None, "file")
    latest, found = state_files._versions(registry, subject, changing, with_deleted=with_deleted)
    assert (latest, found and found.version) == (2, expected)


@pytest.mark.parametrize(("is_renumbered", "risk"), [(False, Risk.SAFE), (True, Risk.DISRUPTIVE)])
def test_an_import_that_renumbers_versions_is_disruptive(is_renumbered, risk):
    request, export = import_plan.ImportSchemas("folder", keep_global=True), SimpleNamespace(digest=lambda: "")
    assert import_plan._ComparedImport(request, export, [], (), {}, is_renumbered)._step().risk is risk


@pytest.mark.parametrize(
    ("present", "missing", "risk"), [(None, 1, Risk.SAFE), ("FULL", 1, Risk.DISRUPTIVE), (None, 0, Risk.DISRUPTIVE)]
)
def test_an_import_is_disruptive_if_it_changes_a_setting_or_an_existing_subject(present, missing, risk):
    entries, request = versions({"s": [1]})["s"], import_plan.ImportSchemas("folder", keep_global=True)
    subject = ExportedSubject("s", {"compatibility": "NONE"}, entries, frozenset())
    gap = import_plan.SubjectGap(subject, entries[:missing], (), {"compatibility": present}, ())
    assert import_plan._ComparedImport(request, SimpleNamespace(digest=str), [gap], (), {}, False)._step().risk is risk
