"""Commands on a registry without modes, and imports of what other registries have stored."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from support.clusters.registry import RegistryClient, Reply, avro_record, running_registry
from support.clusters.subjects import contents, logctl, order_file, proxy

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
