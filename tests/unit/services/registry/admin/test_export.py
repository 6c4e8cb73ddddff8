"""Copying a registry through a folder."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.clusters.registry import Reply, avro_record, running_registry
from support.clusters.subjects import ADDRESS, NOT_FOUND, contents, logctl, proxy
from support.shared.subjects_export import folder, is_registration, source

from logctl.services.registry.admin.export_folder import folder_names

pytestmark = pytest.mark.slow

__all__ = ["folder", "source"]

FAULT = Reply(500, {"error_code": 50001, "message": "the store failed"})


def files_in(folder: Path) -> dict[str, bytes]:
    return {str(path.relative_to(folder)): path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def test_an_import_reproduces_the_registry_and_a_second_changes_nothing(source, folder, registry):
    preview = logctl("schema", "import", folder, "--dry-run").out
    assert "+ orders: version 1 (id 1, soft-deleted), version 3 (id 3), version 4 (id 1), compatibility" in preview
    assert registry.get("/subjects?deleted=true") == []
    logctl("schema", "import", folder, "-y")
    assert contents(registry) == contents(source)
    assert not logctl("schema", "import", folder, "-o", "json").json["changed"]


def test_undoing_an_import_leaves_the_registry_as_it_was(folder, registry):
    registry.register("orders", avro_record("a"))
    registry.call("DELETE", "/subjects/orders")
    registry.call("PUT", "/mode/orders", {"mode": "READWRITE"})
    before = contents(registry)
    logctl("schema", "import", folder, "-y")
    assert "destructive" in logctl("audit", "undo", "last", "--dry-run").out
    logctl("audit", "undo", "last", "-y")
    assert contents(registry) == before


def test_an_import_and_its_undo_keep_the_setting_normalize(folder, registry):
    for subject in ("orders", "gone"):
        registry.call("PUT", f"/config/{subject}", {"normalize": True})
    for command in (("schema", "import", folder), ("audit", "undo", "last")):
        logctl(*command, "-y")
        assert [registry.get(f"/config/{subject}").get("normalize") for subject in ("orders", "gone")] == [True, True]


def test_conflicts_are_all_named_before_anything_is_written(folder, registry):
    registry.register("other", avro_record("x"))
    registry.register("Orders", avro_record("y"))
    registry.call("PUT", "/mode/gone", {"mode": "READONLY"})
    before = contents(registry)
    error = logctl("schema", "import", folder, "-y", code=1).err
    assert "orders:1 needs schema id 1, which another schema already has in the registry" in error
    assert "Orders:1 has schema id 2 in the registry, but schema id 5 in the export" in error
    assert "gone is in the read-only mode READONLY" in error
    assert contents(registry) == before


def test_a_failed_import_restores_the_mode_and_is_resumed(source, folder, registry):
    faults = [FAULT]
    registry.call("PUT", "/mode/gone", {"mode": "READWRITE"})

    def fail_once(method: str, path: str) -> Reply | None:
        return faults.pop() if faults and is_registration(method, path, "gone") else None

    with proxy(registry, fail_once) as url:
        error = logctl("schema", "import", folder, "--keep-global", "--registry", url, code=4).err
        assert "version 1 of subject gone was not imported" in error
        assert "logctl audit resume" in error
        assert registry.get("/mode/gone") == {"mode": "READWRITE"}
        logctl("audit", "resume", "last")
    assert registry.get("/config")["compatibilityLevel"] == "BACKWARD"
    assert contents(registry)["orders"] == contents(source)["orders"]
    assert registry.get("/subjects") == source.get("/subjects")


def test_a_registry_without_modes_is_exported_but_refuses_an_import(source, registry, tmp_path):
    def lacking(method: str, path: str) -> Reply | None:
        return NOT_FOUND if path.startswith(("/mode", "/schemas?")) else None

    with proxy(source, lacking) as url:
        [summary] = logctl("schema", "export", tmp_path, "--registry", url, "-o", "json").json["exports"]
    assert (summary["subjects"], summary["versions"], summary["deleted_versions"]) == (8, 10, 3)
    with proxy(registry, lacking) as url:
        assert "not support the mode IMPORT" in logctl("schema", "import", tmp_path, "--registry", url, code=1).err


def test_an_export_of_some_subjects_has_their_references_and_replaces_the_earlier(source, folder, registry):
    (folder / "README").write_text("kept")
    logctl("schema", "export", folder, "O*", "--registry", source.url)
    assert set(files_in(folder)) == {
        "README",
        "registry.json",
        "subjects/Orders/1.avsc",
        "subjects/z%2F..%2Faddress/1.avsc",
    }
    logctl("schema", "import", folder)
    assert registry.get("/subjects") == ["Orders", "z/../address"]
    assert registry.get("/config")["compatibilityLevel"] == "BACKWARD"


def test_a_second_export_is_the_same(source, folder):
    first = files_in(folder)
    logctl("schema", "export", folder, "--registry", source.url)
    assert files_in(folder) == first


def test_a_folder_with_other_files_is_refused(registry, tmp_path):
    (tmp_path / "notes.txt").write_text("mine")
    assert "not empty, and holds no earlier schema export" in logctl("schema", "export", tmp_path, code=2).err
    assert "is not a schema export" in logctl("schema", "import", tmp_path, code=2).err


@pytest.mark.parametrize(
    ("field", "value", "message"),
    [
        ("file", "../outside.avsc", "lies outside the export"),
        ("file", "subjects/missing.avsc", "cannot be read"),
        ("id", "7", "subjects[0]: id: '7' is not a whole number"),
        ("references", [{"name": "A"}], "subjects[0]: the field 'subject' is missing"),
    ],
)
def test_a_damaged_export_is_a_usage_error(folder, registry, field, value, message):
    (folder.parent / "outside.avsc").write_text(ADDRESS)
    manifest = json.loads((folder / "registry.json").read_text())
    manifest["subjects"][0]["versions"][0][field] = value
    (folder / "registry.json").write_text(json.dumps(manifest))
    assert message in logctl("schema", "import", folder, "-y", code=2).err


def test_a_plan_is_stale_when_its_folder_has_changed(folder, registry, tmp_path):
    (plan := tmp_path / "plan.json").write_text(
        logctl("schema", "import", folder, "--keep-global", "--dry-run", "-ojson").out
    )
    (folder / "subjects/gone/1.avsc").write_text(ADDRESS)
    assert "has changed since the plan was made" in logctl("schema", "import", "--plan", plan, code=9).err
    assert registry.get("/subjects?deleted=true") == []


def test_folder_names_are_harmless_and_distinct_without_case():
    subjects = ["orders", "Orders", ".", "..", "-rf", "a/b", "a%2Fb", "a\n\x1b\0", "ü" * 200, "ü" * 201, "plain-value"]
    names = folder_names(subjects)
    assert len({name.lower() for name in names.values()}) == len(subjects)
    assert [name for name in names.values() if not name.isprintable() or "/" in name or name[0] in ".-"] == []
    assert max(len(name.encode()) for name in names.values()) < 255
    assert names["plain-value"] == "plain-value"


def test_requests_grow_in_proportion_to_the_subjects(tmp_path):
    def requests_for(count: int) -> int:
        paths, folder = [], tmp_path / str(count)
        with running_registry() as old, running_registry() as new:
            for number in range(count):
                old.register(f"s{number}", avro_record(f"f{number}"))
            for verb, running in (("export", old), ("import", new)):
                with proxy(running, lambda method, path: paths.append(path)) as url:
                    logctl("schema", verb, folder, "--registry", url)
        return len(paths)

    assert requests_for(12) <= 4 * requests_for(3)
