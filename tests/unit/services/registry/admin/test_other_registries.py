"""Commands on a registry without modes, and imports of what other registries have stored."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clusters.registry import RegistryClient, Reply, avro_record, running_registry
from support.clusters.subjects import contents, logctl, order_file, proxy

pytestmark = pytest.mark.slow

DASHED = '{"fields":[{"name":"a-b","type":"int"}],"name":"Order","type":"record"}'
UNPARSABLE = '{"type": "record", "name": "Order", "fields": [{"name": "a", "type": "Unknown"}]}'


@contextmanager
def like_karapace(registry: RegistryClient) -> Iterator[str]:
    """Karapace 6.2.0 answers READWRITE for every subject, and 405 without the header Allow for other methods."""

    def fixed_mode(method: str, path: str) -> Reply | None:
        reply = Reply(200, {"mode": "READWRITE"}) if method == "GET" else Reply(405, "Method Not Allowed")
        return reply if path.startswith("/mode") else None

    with proxy(registry, fixed_mode, allowed="") as url:
        yield url


def export_of(folder: Path, subjects: dict[str, dict], **fields: object) -> Path:
    """An export with one version of each subject."""
    listed = []
    for number, (name, version) in enumerate(subjects.items(), 1):
        (folder / f"{number}.avsc").write_text(version["schema"])
        entry = {"version": 1, "id": number, "deleted": False, "file": f"{number}.avsc"}
        listed.append({"name": name, "versions": [{**entry, "references": version.get("references")}]})
    (folder / "registry.json").write_text(json.dumps({"logctl_schema_export": 1, "subjects": listed, **fields}))
    return folder


def test_a_mode_that_the_source_cannot_set_is_not_exported(registry, tmp_path):
    with running_registry() as source, like_karapace(source) as url:
        source.register("orders", avro_record("a"))
        logctl("schema", "export", tmp_path, "--registry", url)
    logctl("schema", "import", tmp_path)
    assert "orders" not in logctl("schema", "mode", "READONLY", "--global", "-y").err
    assert registry.send("POST", "/subjects/orders/versions", {"schema": avro_record("a", "b")}).code == 42205


def test_a_global_setting_names_the_subjects_that_override_it(registry):
    for subject in ("open", "follows"):
        registry.register(subject, avro_record("a"))
    registry.call("PUT", "/mode/open", {"mode": "READWRITE"})
    registry.call("PUT", "/config/open", {"compatibility": "NONE"})
    for words, severity in ((("mode", "READONLY"), "warning"), (("compatibility", "FULL"), "note")):
        consequences = logctl("schema", *words, "--global", "--dry-run", "-o", "json").json["consequences"]
        [overridden] = [entry for entry in consequences if entry["kind"] == "setting-overridden"]
        assert (overridden["severity"], overridden["fields"]) == (severity, {"subjects": ["open"]})


def test_a_registry_without_modes_refuses_modes_and_imports_and_offers_no_undo(registry, tmp_path):
    registry.register("orders", avro_record("a"))
    export_of(tmp_path, {"new": {"schema": avro_record("a")}})
    with like_karapace(registry) as url:
        for words in (("mode", "READONLY", "orders"), ("import", tmp_path)):
            error = logctl("schema", *words, "--registry", url, "--dry-run", code=1).err
            assert ("has no modes" in error, "Apicurio" in error) == (True, False)
        [step] = logctl("schema", "delete", "orders", "--registry", url, "--dry-run", "-o", "json").json["steps"]
    assert (step.get("undo"), "no undo" in json.dumps(step)) == (None, True)


def test_a_dry_run_names_every_problem_of_an_import(registry, tmp_path):
    references = [{"name": "A", "subject": "absent", "version": 1}]
    subjects = {
        "dashed": {"schema": DASHED},
        "broken": {"schema": UNPARSABLE},
        ":.team:orders": {"schema": avro_record("a")},
        "huge": {"schema": json.dumps({"type": "string", "doc": "x" * 1_000_000})},
        **{f"orphan-{number}": {"schema": '"A"', "references": references} for number in range(25)},
    }
    export_of(tmp_path, subjects, settings_left_out={"alias": ["subject dashed"]})
    before = contents(registry)
    error = logctl("schema", "import", tmp_path, "--dry-run", code=1).err
    assert [name for name in (*subjects, "27 conflicts", "alias") if name not in error] == []
    assert contents(registry) == before


def test_an_import_stores_what_the_source_had_and_the_subjects_can_evolve(registry, tmp_path):
    export_of(tmp_path, {"dashed": {"schema": DASHED}, "broken": {"schema": UNPARSABLE}})
    assert "broken:1 cannot be parsed" in logctl("schema", "import", tmp_path).err
    assert [registry.get(f"/schemas/ids/{number}")["schema"] for number in (1, 2)] == [DASHED, UNPARSABLE]
    file = order_file(tmp_path, a="int")
    for words in (("check", file, "--subject", "broken", "--level", "FULL"), ("register", "broken", file)):
        assert "not compared with version 1" in logctl("schema", *words).err
    assert registry.get("/subjects/broken/versions") == [1, 2]


def delete_permanently(registry: RegistryClient, subject: str) -> None:
    for query in ("", "?permanent=true"):
        registry.call("DELETE", f"/subjects/{subject}{query}")


def test_an_import_keeps_new_ids_above_the_sources_permanently_deleted_ids(registry, tmp_path):
    with running_registry() as source:
        source.register("orders", avro_record("a"))
        for field in ("b", "c"):  # the second import has no new version
            deleted_id = source.register("gone", avro_record(field))
            delete_permanently(source, "gone")
            logctl("schema", "export", tmp_path, "--registry", source.url)
            assert f"above {deleted_id}" in logctl("schema", "import", tmp_path, "--dry-run").out
            assert "warning" not in logctl("schema", "import", tmp_path).err
            assert contents(registry) == contents(source)
            assert registry.send("GET", f"/schemas/ids/{deleted_id}").code == 40403
    assert not logctl("schema", "import", tmp_path, "-o", "json").json["changed"]
    logctl("audit", "undo", "last", "-y")
    assert registry.get("/subjects?deleted=true") == ["orders"]
    assert registry.register("new", avro_record("d")) == deleted_id + 1


def test_a_repeated_import_removes_the_placeholder_of_a_failed_import(registry, tmp_path):
    export_of(tmp_path, {"orders": {"schema": avro_record("a")}}, highest_ids={"": 7})
    faults = [Reply(500, {"error_code": 50001, "message": "the store failed"})]
    with proxy(registry, lambda method, path: faults.pop() if faults and "permanent" in path else None) as url:
        logctl("schema", "import", tmp_path, "--registry", url, code=4)
        logctl("schema", "import", tmp_path, "--registry", url)
    assert registry.get("/subjects?deleted=true") == ["orders"]
    assert registry.register("new", avro_record("b")) == 8


def test_an_import_without_rights_on_the_placeholder_names_the_unreserved_ids(registry, tmp_path):
    export_of(tmp_path, {"orders": {"schema": avro_record("a")}}, highest_ids={"": 7})
    denied = Reply(403, {"error_code": 40301, "message": "denied"})
    with proxy(registry, lambda method, path: denied if "_logctl" in path else None) as url:
        assert "ids up to 7" in logctl("schema", "import", tmp_path, "--registry", url).err
    assert registry.get("/subjects") == ["orders"]


def test_an_unknown_highest_id_is_named_by_export_and_import(registry, tmp_path):
    with running_registry() as source:
        source.register("orders", avro_record("a"))
        without_max_id = Reply(200, {"schema": avro_record("a")})
        with proxy(source, lambda method, path: without_max_id if "MaxId" in path or "status" in path else None) as url:
            assert "highest schema id" in logctl("schema", "export", tmp_path, "--registry", url).err
    assert "highest schema id" in logctl("schema", "import", tmp_path, "--dry-run").err


def test_an_import_warns_of_ids_that_the_registry_may_have_given_before(registry, tmp_path):
    registry.register("old", avro_record("x"))
    delete_permanently(registry, "old")
    export_of(tmp_path, {"a": {"schema": avro_record("a")}, "b": {"schema": avro_record("b")}}, highest_ids={"": 2})
    assert "schema id 1 (a:1)," in logctl("schema", "import", tmp_path, "--dry-run").err


def test_a_subjects_mode_readonly_override_is_imported_as_readonly(registry, tmp_path):
    manifest = export_of(tmp_path, {"orders": {"schema": avro_record("a")}}) / "registry.json"
    manifest.write_text(manifest.read_text().replace('"versions"', '"mode": "READONLY_OVERRIDE", "versions"'))
    assert "READONLY_OVERRIDE" in logctl("schema", "import", tmp_path, "--dry-run").out
    logctl("schema", "import", tmp_path)
    assert registry.get("/mode/orders") == {"mode": "READONLY"}
    assert not logctl("schema", "import", tmp_path, "-o", "json").json["changed"]


def test_aliases_are_named_and_listed_subjects_without_versions_keep_their_settings(registry, tmp_path):
    with running_registry() as source:
        source.register("orders", avro_record("a"))
        source.call("PUT", "/config/planned", {"compatibility": "FULL"})
        aliased = [{**source.get("/subjects/orders/versions/1"), "aliases": ["purchases"]}]

        def listing(method: str, path: str) -> Reply | None:
            """Karapace lists a subject that has only a config, and Confluent's registry lists aliases."""
            if path == "/subjects?deleted=true":
                return Reply(200, ["orders", "planned"])
            return Reply(200, aliased) if "aliases=true" in path else None

        with proxy(source, listing) as url:
            assert "subject purchases" in logctl("schema", "export", tmp_path, "--registry", url).err
    for _ in ("with new versions", "without"):
        assert "subject purchases" in logctl("schema", "import", tmp_path, "-y").err
    assert registry.get("/config/planned") == {"compatibilityLevel": "FULL"}
