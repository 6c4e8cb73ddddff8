"""How SQL reads records by the schemas of a registry, and which Protobuf message it suggests."""

import json
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import Raised, commands_in, fix_results
from support.ksql_cases.registry import Registry

from logctl.schemas.registry_client import RegistryRefusal, SchemaSource
from logctl.services.sql.admin.definitions import sample_checks
from logctl.services.sql.model.continuous.plan import FormatOptions, SqlColumn
from logctl.services.sql.model.formats.column_types import row_type
from logctl.services.sql.model.formats.rules import RecordPart
from logctl.wire.record_chunk import BinaryColumn

PROTO = SchemaSource("PROTOBUF", 'syntax = "proto3"; message A { int32 a = 1; } message B { int32 b = 1; }')
FOREIGN = SchemaSource("PROTOBUF", 'syntax = "proto3"; message C { int32 c = 1; }')
A, B, C, OF_AVRO = b"\0\0\0\0\1\0", b"\0\0\0\0\1\2\2", b"\0\0\0\0\2\0", b"\0\0\0\0\3\0"


def avro(*fields):
    return SchemaSource("AVRO", json.dumps({"type": "record", "name": "R", "fields": fields}))


def schemas_of(*versions):
    """The subject t-value has these versions, whose ids begin with 1."""
    registry = Registry()
    for source in versions:
        registry.add("t-value", source)
    registry.add("other", FOREIGN)
    registry.add("other", avro())
    return registry.for_logctl()


def value_part(column="A"):
    return RecordPart("value", "t", (SqlColumn(column, "INTEGER"),), "PROTOBUF", FormatOptions())


@pytest.mark.parametrize(
    ("latest", "payloads", "others"),
    [
        pytest.param(PROTO, [B, None, b""], ["B"], id="only another message"),
        pytest.param(PROTO, [B, A], [], id="the selected message occurs"),
        pytest.param(PROTO, [C, OF_AVRO, b"\0\1", b"text"], [], id="foreign records"),
        pytest.param(avro({"name": "a", "type": "int"}), [C], [], id="no Protobuf subject"),
    ],
)
def test_another_message_is_named_only_if_no_record_has_the_selected_one(latest, payloads, others):
    assert schemas_of(latest).other_messages(value_part(), payloads) == others


@pytest.mark.parametrize(
    ("versions", "column", "payload", "count"),
    [([PROTO], "A", B, 1), ([PROTO], "A", A, 0), ([PROTO], "B", B, 0), ([], "A", B, 0)],
)
def test_columns_of_a_message_that_the_sample_lacks_get_the_name_of_the_used_message(versions, column, payload, count):
    chunk = SimpleNamespace(id_headers=None, values=BinaryColumn.from_list([payload]))
    reads = SimpleNamespace(schemas=schemas_of(*versions))
    advice = [misfit[1] for misfit in sample_checks._message_misfits(reads, value_part(column), [chunk])]
    assert ["VALUE_SCHEMA_FULL_NAME='B'" in text for text in advice] == [True] * count


def document_of(schemas, payload, declared=None):
    decoded = schemas.to_json(BinaryColumn.from_list([payload]), declared, subject="t-value")
    return json.loads(decoded.documents.to_list()[0])


@pytest.mark.parametrize(
    ("latest", "added"),
    [(avro({"name": "a", "type": "int"}, {"name": "b", "type": "int", "default": 7}), {"b": 7}), (PROTO, {})],
)
def test_an_older_record_gets_the_defaults_of_a_later_schema_of_its_own_format(latest, added):
    assert document_of(schemas_of(avro({"name": "a", "type": "int"}), latest), b"\0\0\0\0\1\2") == {"a": 1, **added}


@pytest.mark.parametrize(("column_type", "is_number"), [("INTEGER", True), ("DATE", False)])
def test_an_avro_date_is_read_as_a_number_for_a_column_of_numbers(column_type, is_number):
    schemas = schemas_of(avro({"name": "day", "type": {"type": "int", "logicalType": "date"}}))
    document = document_of(schemas, b"\0\0\0\0\1\2", row_type((SqlColumn("DAY", column_type),)))
    assert document == {"day": 1 if is_number else "1970-01-02"}


@pytest.mark.parametrize(
    ("code", "hint", "commands"),
    [(409, "", ["schema compatibility NONE t-value"]), (403, "", []), (409, "run `logctl own`", ["own"])],
)
def test_only_an_incompatible_schema_gets_the_advice_to_allow_any_schema(monkeypatch, code, hint, commands):
    schemas, refusal = schemas_of(), RegistryRefusal("refused", hint)
    refusal.code = code
    fix_results(monkeypatch, schemas, _registered_encoder=Raised(refusal))
    with pytest.raises(RegistryRefusal):
        schemas.encoder(value_part())
    assert commands_in(refusal.hint) == commands
