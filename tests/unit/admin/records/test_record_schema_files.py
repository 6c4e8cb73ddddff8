"""Records and the schemas of local files: imports, the choice of a message, and data with or without a schema id."""

from __future__ import annotations

import json

import pytest

from logctl.admin.contexts.record_settings import RecordSettings
from logctl.admin.records.encoding import EncodingStyle, PayloadEncoder, SchemaChoice
from logctl.admin.records.record_view import record_view
from logctl.admin.records.schemas import RecordSchemas
from logctl.common.errors import UsageError
from logctl.wire.records import Record

FILES = {
    "shop/order.proto": 'import "line.proto"; import "common/money.proto"; import "google/protobuf/timestamp.proto";'
    "message Key { string id = 1; } message Order { int32 n = 1; Line line = 2; Money sum = 3; }",
    "shop/line.proto": "message Line { string sku = 1; }",
    "include/common/money.proto": 'import "unit.proto"; message Money { Unit unit = 1; }',
    "include/common/unit.proto": "enum Unit { EUR = 0; USD = 1; }",
    "loop.proto": 'import "loop.proto";',
    "broken.proto": 'import "typo.proto"; message M {}',
    "typo.proto": "message T { strin s = 1; }",
}
ORDER, TEXT = b"\x08\x07\x12\x03\x0a\x01x\x1a\x02\x08\x01", b'{"n":7,"line":{"sku":"x"},"sum":{"unit":"USD"}}'
ID, SECOND = b"\0\0\0\0\x09", b"\2\2"


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    for name, text in FILES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f'syntax = "proto3"; package shop; {text}')
    monkeypatch.chdir(tmp_path)


def shop(message=""):
    return RecordSchemas(f"shop/order.proto:{message}", proto_path=["include"])


@pytest.mark.parametrize(
    ("schema_id", "in_header", "value", "headers"),
    [
        (None, None, ORDER, ()),
        (9, None, ID + SECOND + ORDER, ()),
        (9, True, ORDER, (("__value_schema_id", ID + SECOND),)),
    ],
)
def test_a_message_is_written_and_read_in_each_framing(schema_id, in_header, value, headers):
    choice = SchemaChoice(id=schema_id, file="shop/order.proto:Order")
    encoder = PayloadEncoder(RecordSchemas(), choice, EncodingStyle(False, in_header, ("include",)))
    record = encoder.encoded(Record(0, 0, None, TEXT, (("__value_schema_id", b"stale"),) * (not schema_id)), "value")
    assert (record.value, record.headers) == (value, headers)
    schemas = shop("" if schema_id else "Order")
    assert schemas.decode(schemas.described(record).value) == TEXT


def test_a_message_of_an_import_is_chosen_by_its_full_name():
    assert shop("shop.Line").decode(b"\x0a\x01x") == b'{"sku":"x"}'


@pytest.mark.parametrize(("message", "data"), [("", ORDER), ("Key", b"\x10\1"), ("Key", ID + SECOND)])
def test_another_message_is_noticed(message, data):
    schemas = shop(message)
    for read in (schemas.decode, schemas.readable):
        with pytest.raises(ValueError, match=r"shop\.Key"):
            read(data)


def test_a_view_leaves_out_fields_that_the_file_lacks():
    assert shop("Key").readable(b"\x0a\x01x\x10\1") == {"id": "x"}


@pytest.mark.parametrize(
    ("file", "named"),
    [
        ("shop/order.proto", 'imports "common/money.proto"'),
        ("shop/line.proto:Order", "choose from: shop.Line"),
        ("loop.proto", "cycle"),
        ("broken.proto", "typo.proto, line 1"),
    ],
)
def test_a_file_that_cannot_be_used_is_refused(file, named):
    with pytest.raises(UsageError, match=named):
        RecordSchemas(file)


def test_keys_have_a_schema_of_their_own_for_masks():
    view = record_view(["key:$.id", "$.n"], "shop/order.proto:Order", "shop/order.proto:Key", ["include"])
    masked = view.masked(Record(0, 0, b"\x0a\x01x", ORDER, ()))
    assert (masked.key, json.loads(masked.value)["n"]) == (b'{"id":"***"}', "***")


def test_a_flag_cannot_replace_the_schema_of_saved_field_rules():
    saved = RecordSettings(("$.n",), "shop/order.proto:Order", "", ("include",))
    assert record_view(*saved._replace(schema_file="./shop/order.proto:shop.Order", overridden=(saved,))).masked
    for earlier in (saved, RecordSettings(("$.n",))):
        with pytest.raises(UsageError, match=r"line\.proto"):
            record_view(*saved._replace(schema_file="shop/line.proto", overridden=(earlier,)))
    assert record_view(("header:a",), "shop/line.proto", overridden=(RecordSettings(("header:a",)),)).masked


def test_an_avro_file_may_have_comments_and_the_names_of_other_registries(tmp_path):
    (tmp_path / "state.avsc").write_text('/* Licence */ // v1\n{"type": "enum", "name": "S", "symbols": ["a-b"]}')
    assert "a-b" in repr(RecordSchemas("state.avsc").decode(b"\0"))
