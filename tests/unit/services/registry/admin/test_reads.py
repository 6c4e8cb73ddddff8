"""Listing, showing, comparing and checking schemas."""

from __future__ import annotations

import json

import pytest
from support.clusters.registry import Reply, avro_record
from support.clusters.subjects import ADDRESS, CUSTOMER, NOT_FOUND, logctl, order_file, proxy

pytestmark = pytest.mark.slow

PROTO = 'syntax = "proto3";\n// A comment.\nmessage Order {{\n    {0} id=1;\n}}\n'


@pytest.fixture
def orders(registry, tmp_path):
    """Version 2 widens the field id, and version 3 drops the field note."""
    for fields in ({"id": "int", "note": "string"}, {"id": "long", "note": "string"}, {"id": "long"}):
        registry.register("orders", order_file(tmp_path, **fields).read_text())
    return registry


def changed_lines(diff: str) -> list[str]:
    return [line for line in diff.splitlines()[2:] if line[0] in "+-"]


def test_the_list_has_soft_deleted_subjects_only_on_request(orders):
    orders.register("gone", avro_record())
    orders.call("DELETE", "/subjects/gone")
    orders.call("DELETE", "/subjects/orders/versions/3")
    [live] = logctl("schema", "list", "-o", "json").json["subjects"]
    assert (live["name"], live["version"], live["id"], live["versions"]) == ("orders", 2, 2, [1, 2])
    stored = logctl("schema", "list", "--deleted", "-o", "json").json["subjects"]
    assert [(item["name"], item["deleted_versions"]) for item in stored] == [("gone", [1]), ("orders", [3])]
    versions = logctl("schema", "versions", "orders", "-o", "json").json["schemas"]
    assert [item["deleted"] for item in versions] == [False, False, True]


@pytest.mark.parametrize("gap", ["no bulk path", "no paging"])
def test_the_list_is_the_same_from_a_registry_with_gaps(orders, gap):
    bulk = NOT_FOUND if gap == "no bulk path" else Reply(200, orders.get("/schemas"))
    with proxy(orders, lambda method, path: bulk if path.startswith("/schemas?") else None) as url:
        assert logctl("schema", "list", "--registry", url).out == logctl("schema", "list").out


def test_a_url_without_the_prefix_is_not_taken_for_an_empty_registry(orders):
    with proxy(orders, lambda method, path: None, "/apis/ccompat/v7") as url:
        for command in (["list"], ["delete", "orders", "--if-exists"]):
            assert "/apis/ccompat/v7" in logctl("schema", *command, "--registry", url.partition("/apis")[0], code=1).err


def test_control_characters_from_a_registry_are_spelt_out(registry):
    entry = {"subject": "a\x1b[2J", "version": 1, "id": 1, "schemaType": "PROTOBUF", "schema": "// \x1b[2J"}
    bodies = {"/subjects": [entry["subject"]], "/schemas": [entry], "/schemas/ids/1": entry}
    with proxy(registry, lambda method, path: Reply(200, bodies[path.partition("?")[0]])) as url:
        assert logctl("schema", "list", "--registry", url, "-o", "name").out == "a\\x1b[2J\n"
        assert logctl("schema", "show", "--id", 1, "--registry", url).out == "// \\x1b[2J\n"


def test_a_shown_schema_is_a_file_of_the_same_schema(orders, tmp_path):
    shown = logctl("schema", "show", "orders", 2)
    assert shown.err == "subject orders, version 2: id 2, AVRO\n"
    assert shown.out == logctl("schema", "show", "--id", 2).out
    (tmp_path / "shown.avsc").write_text(shown.out)
    assert "as version 2" in logctl("schema", "register", "orders", tmp_path / "shown.avsc").err


@pytest.mark.parametrize(
    ("arguments", "code", "message"),
    [
        (("show", "ordres"), 1, "did you mean the subject orders?"),
        (("show", "orders", "7"), 1, "the versions of subject orders are 1, 2, 3"),
        (("show", "orders", "v1"), 2, "'v1' is not a valid schema version"),
        (("show", "--id", "9"), 1, "no schema has the id 9"),
        (("show",), 2, "select the schema either by a subject name or with --id SCHEMA_ID"),
        (("diff", "orders", "--format", "avro"), 2, "add --file"),
        (("check", "order.avsc"), 2, "give either --subject or --against"),
        (("settings", "ordres"), 1, "did you mean the subject orders?"),
    ],
)
def test_wrong_arguments_are_explained(orders, arguments, code, message):
    assert message in logctl("schema", *arguments, code=code).err


def test_the_diff_is_between_the_last_two_versions_by_default(orders):
    assert logctl("schema", "diff", "orders").out.startswith("--- orders:2\n+++ orders:3\n")
    assert changed_lines(logctl("schema", "diff", "orders", 1, 2, "--exit-code", code=3).out) == [
        '-    {"name": "id", "type": "int"},',
        '+    {"name": "id", "type": "long"},',
    ]


def test_the_layout_of_a_file_makes_no_difference(registry, tmp_path):
    registry.register("orders", PROTO.format("int32"), "PROTOBUF")
    file = tmp_path / "order.proto"
    file.write_bytes(PROTO.format("int32 ").replace("\n", "\r\n").encode("utf-8-sig"))
    assert logctl("schema", "diff", "orders", "--file", file, "--exit-code").out == ""
    file.write_text(PROTO.format("string"))
    lines = changed_lines(logctl("schema", "diff", "orders", "--file", file).out)
    assert [line.split()[:2] for line in lines] == [["-", "int32"], ["+", "string"]]


def test_check_names_the_field_that_breaks_readers(orders, tmp_path):
    done = logctl("schema", "check", order_file(tmp_path, id="int"), "--subject", "orders", "-o", "json", code=1)
    [problem] = done.json["incompatibilities"]
    assert (done.json["level"], done.json["compatible"]) == ("BACKWARD", False)
    assert (problem["name"].rpartition(".")[2], problem["version"], problem["direction"]) == ("id", 3, "BACKWARD")


def test_check_uses_the_subject_level_unless_a_level_is_given(orders, tmp_path):
    arguments = "schema", "check", order_file(tmp_path, id="double"), "--subject", "orders", "--no-strict"
    assert "is compatible with subject orders at the level BACKWARD" in logctl(*arguments).out
    problems = logctl(*arguments, "--level", "FORWARD_TRANSITIVE", "-o", "json", code=1).json["incompatibilities"]
    assert {problem["version"] for problem in problems} == {1, 2, 3}
    orders.call("PUT", "/config/orders", {"compatibility": "FULL"})
    assert "is not FULL compatible" in logctl(*arguments, code=1).err


def test_the_registry_has_the_last_word_at_its_own_level(orders, tmp_path):
    objection = Reply(200, {"is_compatible": False, "messages": ["rule 7 forbids double"]})
    with proxy(orders, lambda method, path: objection if path.startswith("/compatibility") else None) as url:
        arguments = "schema", "check", order_file(tmp_path, id="double"), "--subject", "orders", "--registry", url
        assert "rule 7 forbids double" in logctl(*arguments, code=1).out


@pytest.mark.parametrize(
    ("extension", "template", "old", "new"),
    [
        ("avsc", '{{"type": "record", "name": "O", "fields": [{{"name": "id", "type": "{0}"}}]}}', "int", "string"),
        ("json", '{{"type": "object", "properties": {{"id": {{"type": "{0}"}}}}}}', "integer", "string"),
        ("proto", PROTO, "int32", "string"),
    ],
)
def test_files_are_checked_without_a_registry(tmp_path, extension, template, old, new):
    before, after = tmp_path / f"old.{extension}", tmp_path / f"NEW.{extension.upper()}"
    before.write_text(template.format(old), encoding="utf-8-sig")
    after.write_text(template.format(new), encoding="utf-8-sig" if after.suffix == ".PROTO" else "utf-16")
    logctl("schema", "check", before, "--against", before, "--level", "FULL")
    [problem] = logctl("schema", "check", after, "--against", before, "-o", "json", code=1).json["incompatibilities"]
    assert problem["name"].endswith("id")


def test_a_commented_avro_file_is_registered_with_a_warning_and_the_id_of_the_plain_schema(registry, tmp_path):
    schema_id = registry.register("plain", ADDRESS)
    (file := tmp_path / "address.avsc").write_text(f"/* Licence */ {ADDRESS}")
    assert "comments" in logctl("schema", "check", file, "--against", file).err
    assert "comments" in logctl("schema", "register", "commented", file, "-y").err
    assert registry.get("/subjects/commented/versions/1")["id"] == schema_id


def test_references_between_files_are_files(tmp_path):
    (tmp_path / "address.avsc").write_text(ADDRESS)
    (customer := tmp_path / "customer.avsc").write_text(CUSTOMER)
    logctl("schema", "check", customer, "--against", customer, code=2)
    logctl("schema", "check", customer, "--against", customer, "--reference", f"Address={tmp_path / 'address.avsc'}")


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("order.json", ADDRESS, "add --format avro"),
        ("order.json", json.dumps({"schema": ADDRESS}), "jq -r .schema"),
        ("order.txt", ADDRESS, "give --format"),
        ("order.avsc", " \n", "the file is empty"),
        ("order.avsc", '{\n"type": }', "line 2"),
    ],
)
def test_a_file_that_would_be_misread_is_refused(tmp_path, name, text, message):
    (tmp_path / name).write_text(text)
    assert message in logctl("schema", "check", tmp_path / name, "--against", tmp_path / name, code=2).err


def test_settings_are_listed_for_the_registry_and_for_subjects_with_their_own(orders):
    orders.register("plain", avro_record())
    orders.call("PUT", "/config/orders", {"compatibility": "FULL"})
    rows = logctl("schema", "settings", "-o", "json").json["settings"]
    assert [(row["subject"], row["compatibility"], row["mode"], row["own"]) for row in rows] == [
        (None, "BACKWARD", "READWRITE", ["compatibility", "mode"]),
        ("orders", "FULL", "READWRITE", ["compatibility"]),
    ]
