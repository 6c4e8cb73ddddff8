"""The REST API: paths, bodies and error codes."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from support.clusters.registry import RegistryClient, avro_record, running_registry

A, AB, ABC = avro_record("a"), avro_record("a", "b"), avro_record("a", "b", "c")
TEXT_FIELD = A.replace('"int","default":0', '"string","default":""')
ADDRESS = avro_record("zip", name="Address")
CUSTOMER = '{"type":"record","name":"Customer","fields":[{"name":"home","type":"Address"}]}'


@pytest.fixture
def registry() -> Iterator[RegistryClient]:
    with running_registry() as client:
        yield client


@pytest.fixture(scope="module")
def filled() -> Iterator[RegistryClient]:
    """No test changes it."""
    with running_registry() as client:
        client.register("s", A)
        yield client


def register(registry: RegistryClient, subject: str, **body: object) -> int:
    return registry.send("POST", f"/subjects/{subject}/versions", body).code


def test_a_schema_is_found_by_id_guid_version_and_content(registry: RegistryClient) -> None:
    assert [registry.register("s", A), registry.register("s", AB), registry.register("t", A)] == [1, 2, 1]
    first = registry.get("/subjects/s/versions/1")
    assert first == {"subject": "s", "version": 1, "id": 1, "guid": first["guid"], "schema": A}
    assert registry.get("/schemas/ids/1?fetchMaxId=true") == {"guid": first["guid"], "schema": A, "maxId": 2}
    assert registry.get(f"/schemas/guids/{first['guid']}")["schema"] == A
    assert registry.get("/schemas/ids/2/schema") == registry.get("/subjects/s/versions/latest/schema") == json.loads(AB)
    assert registry.call("POST", "/subjects/s", {"schema": json.dumps(json.loads(A), indent=2)}) == first
    assert registry.get("/schemas/ids/1/subjects") == ["s", "t"]
    assert registry.get("/schemas/ids/1/versions?offset=1&limit=1") == [{"subject": "t", "version": 1}]
    assert [found["id"] for found in registry.get("/schemas?latestOnly=true")] == [2, 1]
    assert registry.get("/subjects/?subjectPrefix=t") == ["t"]


def test_registering_again_adds_no_version(registry: RegistryClient) -> None:
    assert [registry.register("s", text) for text in (A, AB, f" {A}\n")] == [1, 2, 1]
    assert registry.get("/subjects/:.:s/versions") == [1, 2]


@pytest.mark.parametrize("subject", ["google/type/date.proto", "a b%2F{c}?", "größe"])
def test_a_subject_may_have_any_printable_character(registry: RegistryClient, subject: str) -> None:
    registry.register(subject, A)
    assert registry.get("/subjects") == [subject]


def test_normalising_finds_a_schema_with_other_property_order(registry: RegistryClient) -> None:
    registry.register("s", '{"y":1,"x":2}', "JSON")
    second = {"schema": '{"x":2,"y":1}', "schemaType": "JSON"}
    assert registry.send("POST", "/subjects/s", second).code == 40403
    assert registry.call("POST", "/subjects/s?normalize=True", second)["id"] == 1
    assert registry.call("PUT", "/config/s", {"normalize": True}) == {"normalize": True}
    assert registry.register("s", second["schema"], "JSON") == 1


def test_avro_is_found_with_its_references_written_out(registry: RegistryClient) -> None:
    written_out = CUSTOMER.replace('"Address"', ADDRESS)
    registry.register("address", ADDRESS)
    referring = registry.register("s", CUSTOMER, references=[("Address", "address", 1)])
    found = registry.call("POST", "/subjects/s", {"schema": written_out})
    assert (found["id"], found["schema"]) == (referring, CUSTOMER)
    assert registry.register("s", written_out) == referring
    assert registry.get("/subjects/s/versions") == [1]
    assert registry.send("POST", "/subjects/s", {"schema": written_out.replace("zip", "city")}).code == 40403
    registry.call("DELETE", "/subjects/s")
    assert registry.call("POST", "/subjects/s?deleted=true", {"schema": written_out})["id"] == referring
    assert registry.register("s", written_out) != referring


def test_avro_properties_have_no_order_but_each_stored_order_keeps_its_id(registry: RegistryClient) -> None:
    first, second, third = (A[:-1] + "".join(f',"{key}":1' for key in keys) + "}" for keys in ("yxz", "zyx", "xzy"))
    registry.call("PUT", "/mode/s", {"mode": "IMPORT"})
    for schema_id, text in enumerate((first, second), 1):
        registry.call("POST", "/subjects/s/versions", {"schema": text, "id": schema_id})
    registry.call("PUT", "/mode/s", {"mode": "READWRITE"})
    assert [registry.register("s", f" {text}") for text in (first, second, third)] == [1, 2, 2]


def test_an_incompatible_schema_is_refused_with_its_field(registry: RegistryClient) -> None:
    registry.register("s", avro_record("amount"))
    body = {"schema": TEXT_FIELD.replace('"a"', '"amount"')}
    refusal = registry.send("POST", "/subjects/s/versions", body)
    assert (refusal.status, refusal.code, "amount" in refusal.body["message"]) == (409, 409, True)
    assert registry.call("POST", "/compatibility/subjects/s/versions/1", body) == {"is_compatible": False}
    assert "amount" in registry.call("POST", "/compatibility/subjects/s/versions?verbose=true", body)["messages"][0]
    assert registry.call("POST", "/compatibility/subjects/new/versions/latest", body) == {"is_compatible": True}
    assert registry.get("/subjects/s/versions") == [1]


@pytest.mark.parametrize(("level", "code"), [("NONE", 200), ("FULL", 200), ("FULL_TRANSITIVE", 409)])
def test_only_a_transitive_level_checks_older_versions(registry: RegistryClient, level: str, code: int) -> None:
    assert registry.call("PUT", "/config", {"compatibility": level.lower()}) == {"compatibility": level}
    registry.register("s", A)
    registry.register("s", avro_record("b"))
    assert register(registry, "s", schema=TEXT_FIELD) == code


def test_a_subject_config_overrides_the_global_one_until_it_is_deleted(registry: RegistryClient) -> None:
    registry.call("PUT", "/config/s", {"compatibility": "FULL"})
    assert [registry.get(path)["compatibilityLevel"] for path in ("/config", "/config/s")] == ["BACKWARD", "FULL"]
    assert registry.call("DELETE", "/config/s") == {"compatibilityLevel": "FULL"}
    assert registry.send("GET", "/config/s").code == 40408
    assert registry.get("/config/s?defaultToGlobal=true") == {"compatibilityLevel": "BACKWARD"}


def test_a_version_is_deleted_softly_and_then_permanently(registry: RegistryClient) -> None:
    registry.register("s", A)
    registry.register("s", AB)
    assert registry.send("DELETE", "/subjects/s/versions/2?permanent=true").code == 40407
    assert registry.call("DELETE", "/subjects/s/versions/latest") == 2
    assert registry.send("DELETE", "/subjects/s/versions/2").code == 40406
    listings = [registry.get(f"/subjects/s/versions{query}") for query in ("", "?deleted=true", "?deletedOnly=true")]
    assert listings == [[1], [1, 2], [2]]
    assert registry.get("/schemas/ids/2")["schema"] == AB
    assert registry.call("DELETE", "/subjects/s/versions/2?permanent=true") == 2
    assert registry.send("GET", "/schemas/ids/2").code == 40403
    assert registry.register("s", ABC) == 3


def test_a_deleted_subject_keeps_its_ids_version_numbers_and_config(registry: RegistryClient) -> None:
    registry.register("s", A)
    registry.call("PUT", "/config/s", {"compatibility": "FULL"})
    assert registry.send("DELETE", "/subjects/s?permanent=true").code == 40405
    assert registry.call("DELETE", "/subjects/s") == [1]
    assert [registry.send("DELETE", "/subjects/s").code, registry.send("GET", "/config/s").code] == [40404, 200]
    assert [registry.get("/subjects"), registry.get("/subjects?deleted=true")] == [[], ["s"]]
    assert (registry.register("s", A), registry.get("/subjects/s/versions")) == (1, [2])


def test_a_referenced_version_cannot_be_deleted(registry: RegistryClient) -> None:
    registry.register("address", ADDRESS)
    customer = registry.register("customer", CUSTOMER, references=[("Address", "address", -1)])
    reference = {"name": "Address", "subject": "address", "version": 1}
    assert registry.get(f"/schemas/ids/{customer}")["references"] == [reference]
    assert registry.get("/subjects/address/versions/1/referencedby") == [customer]
    assert [registry.send("DELETE", f"/subjects/address{tail}").code for tail in ("", "/versions/1")] == [42206, 42206]
    assert ADDRESS in registry.get(f"/schemas/ids/{customer}?format=resolved")["schema"]
    registry.call("DELETE", "/subjects/customer")
    registry.call("DELETE", "/subjects/address")
    assert register(registry, "other", schema=CUSTOMER, references=[reference]) == 42201


def test_import_keeps_ids_and_versions_and_checks_no_compatibility(registry: RegistryClient) -> None:
    registry.register("s", A)
    assert registry.send("PUT", "/mode", {"mode": "IMPORT"}).code == 42205
    registry.call("PUT", "/mode?force=true", {"mode": "IMPORT"})
    assert register(registry, "s", schema=TEXT_FIELD, id=70, version=5) == 200
    assert register(registry, "s", schema=TEXT_FIELD, id=70, version=5) == 200
    assert register(registry, "t", schema=AB, id=70) == 42205
    assert register(registry, "s", schema=AB, id=71, version=5) == 42205
    assert register(registry, "t", schema=AB) == 42205
    assert registry.call("DELETE", "/mode") == {"mode": "IMPORT"}
    assert (registry.get("/subjects/s/versions"), registry.register("t", AB)) == ([1, 5], 71)


def test_read_only_modes_refuse_changes_and_find_registered_schemas(registry: RegistryClient) -> None:
    registry.register("s", A)
    registry.call("PUT", "/mode", {"mode": "READONLY"})
    assert [register(registry, "s", schema=A), register(registry, "s", schema=AB)] == [200, 42205]
    assert registry.send("DELETE", "/subjects/s").code == 42205
    assert registry.send("PUT", "/config", {"compatibility": "NONE"}).code == 42205
    registry.call("PUT", "/mode/s", {"mode": "READWRITE"})
    assert register(registry, "s", schema=AB) == 200
    registry.call("PUT", "/mode", {"mode": "READONLY_OVERRIDE"})
    assert register(registry, "s", schema=ABC) == 42205


def test_metadata_and_rules_are_stored_and_inherited(registry: RegistryClient) -> None:
    extras = {"metadata": {"properties": {"owner": "billing"}}, "ruleSet": {"domainRules": [{"name": "check"}]}}
    register(registry, "s", schema=A, **extras)
    registry.register("s", AB)
    register(registry, "s", schema=AB, metadata={"properties": {"owner": "shop"}})
    found = registry.get("/subjects/s/metadata?key=owner&value=billing")
    assert (found["version"], found["metadata"], found["ruleSet"]) == (2, *extras.values())
    assert registry.get("/subjects/s/versions/3")["id"] == 3


def test_rules_in_another_spelling_add_no_version_and_are_found_by_their_type(registry: RegistryClient) -> None:
    rule = {"name": "check", "type": "CEL", "tags": ["a", "b"]}
    spelled_out = {**rule, "tags": ["b", "a"], "kind": "TRANSFORM", "mode": "WRITEREAD", "disabled": False, "doc": None}
    register(registry, "s", schema=A, ruleSet={"domainRules": [rule]})
    register(registry, "s", schema=A, ruleSet={"domainRules": [spelled_out], "migrationRules": []})
    register(registry, "s", ruleSet={"domainRules": [{**rule, "type": "ENCRYPT"}]})
    assert [entry["version"] for entry in registry.get("/schemas?ruleType=ENCRYPT")] == [2]


def test_schemas_with_the_same_digest_have_different_guids(registry: RegistryClient) -> None:
    for properties in ({"ab": "c"}, {"a": "bc"}):
        guid = registry.call("POST", "/subjects/s/versions", {"schema": A, "metadata": {"properties": properties}})[
            "guid"
        ]
        assert len(registry.get(f"/schemas/guids/{guid}/ids")) == 1


@pytest.mark.slow
def test_references_have_a_limited_depth(registry: RegistryClient) -> None:
    registry.register("s0", A)
    for depth in range(1, 101):
        registry.register(f"s{depth}", avro_record(name=f"R{depth}"), references=[("r", f"s{depth - 1}", 1)])
    reference = {"name": "r", "subject": "s100", "version": 1}
    reply = registry.send("POST", "/subjects/t/versions", {"schema": ADDRESS, "references": [reference]})
    assert (reply.code, "100 levels" in reply.body["message"]) == (42201, True)


REFUSALS = [
    ("GET /subjects/x/versions", None, 40401),
    ("GET /subjects/s/versions/2", None, 40402),
    ("GET /subjects/s/versions/0", None, 42202),
    ("GET /subjects/s/versions/" + "9" * 5000, None, 42202),
    ("GET /schemas/ids/2", None, 40403),
    ("GET /schemas/ids/x", None, 40403),
    ("GET /schemas/guids/x", None, 40403),
    ("GET /schemas?lifecycle=STRONG", None, 400),
    ("GET /schemas/ids/1?findTags=PII", None, 400),
    ("GET /schemas/ids/1?subject=:.other:s", None, 42208),
    ("GET /subjects?deleted=yes", None, 400),
    ("GET /subjects?offset=-1", None, 400),
    ("GET /mode/s", None, 40409),
    ("GET /associations/resources/-/orders", None, 404),
    ("PUT /subjects", None, 405),
    ("DELETE /config/s", None, 40401),
    ("PUT /config", {"compatibility": "SOME"}, 42203),
    ("PUT /config", {"compatibility": "FULL", "defaultRuleSet": {"domainRules": []}}, 422),
    ("PUT /config/s", {"alias": "t"}, 422),
    ("PUT /config/s", {"validateNewSchemas": False}, 422),
    ("PUT /config/s", {"level": "FULL"}, 42203),
    ("POST /subjects/x/versions", {}, 42201),
    ("PUT /mode", {"mode": 1}, 42204),
    ("PUT /mode/s", {"mode": "READONLY_OVERRIDE"}, 42204),
    ("POST /subjects/x", {"schema": A}, 40401),
    ("POST /subjects/:.other:s/versions", {"schema": A}, 42208),
    ("POST /subjects/a%1Bb/versions", {"schema": A}, 42208),
    ("POST /compatibility/subjects/s/versions/2", {"schema": A}, 40402),
    *(
        ("POST /subjects/s/versions", body, code)
        for body, code in [
            (b"{", 400),
            (b"[" * 100_000, 400),
            (b"\xff", 400),
            (b" " * (5 << 20), 413),
            ([], 422),
            ({"schema": "{"}, 42201),
            ({"schema": "\ud800"}, 42201),
            ({"schema": "[" * 10_000}, 42201),
            ({"schema": A, "schemaType": "XML"}, 42201),
            ({"schema": " " * (2 << 20)}, 42209),
            ({"schema": A[:-1] + f',"doc":"{"x" * 1_000_000}"}}'}, 42209),
            ({"schema": AB, "id": 9}, 42205),
            ({"schema": AB, "id": "9"}, 422),
            ({"schema": AB, "version": 7}, 42201),
            ({"schema": AB, "metadata": []}, 42201),
            ({"schema": AB, "schemaTagsToAdd": [{}]}, 422),
            ({"schema": AB, "references": [{"name": "x"}]}, 42201),
            ({"schema": AB, "references": [{"name": "x", "subject": "x", "version": 1}]}, 42201),
        ]
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(("line", "body", "code"), REFUSALS, ids=lambda value: ascii(value)[:50])
def test_refusals_have_confluents_codes(filled: RegistryClient, line: str, body: object, code: int) -> None:
    reply = filled.send(*line.split(), body)
    assert (reply.status, reply.code) == (int(str(code)[:3]), code)
    assert filled.get("/subjects/s/versions") == [1]


def test_a_form_from_a_web_page_is_refused(filled: RegistryClient) -> None:
    assert filled.send("POST", "/subjects/s/versions", {"schema": AB}, {"Content-Type": "text/plain"}).status == 415
