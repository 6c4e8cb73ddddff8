"""Searches compare fields as their schema declares them, and warn of binary values without a schema."""

import json
from contextlib import nullcontext, suppress

import pytest

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.search.filters import Filters
from logctl.admin.records.search.selection import RecordSelection
from logctl.admin.records.search.terms import Unexamined
from logctl.schemas.codecs.schema_files import codecs_of_file
from logctl.wire.records import Record

PROTO = """syntax = "proto3";
message Order {
  enum State { NEW = 0; SENT = 1; }
  message Line { int64 count = 1; }
  bool paid = 1; int64 n = 2; State state = 3; string note = 4; repeated Line lines = 5; Line first = 6;
  optional int32 rank = 7; map<string, Line> by_name = 8; string card_number = 9;
}"""
FULL = {"paid": True, "n": 7, "state": "SENT", "note": "07", "lines": [{}], "first": {}, "rank": 0}
ORDERS = [{}, {**FULL, "by_name": {"a": {}}, "card_number": "4711"}]
DECIMAL = {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}
FIELDS = [{"name": "total", "type": ["null", DECIMAL]}, {"name": "card_number", "type": "string"}]
AVRO = json.dumps({"type": "record", "name": "Order", "fields": FIELDS})
TOTALS = [{"total": total, "card_number": "4711"} for total in ("10.90", "12345678901234567890.01")]
MASKED = "logctl.mask=value:$.cardNumber value:$.card_number"


def reading_of(*properties, parts=()):
    return RecordReading(ClusterTarget(properties=properties), ConnectionSettings(()), DecodingChoice(parts=parts))


def found(reading, values, search):
    selection = RecordSelection(reading, search=search)
    return [at for at, value in enumerate(values) if selection.selected("t", Record(at, 0, None, value, ()))]


def topic(path, schema, documents, *properties, parts):
    path.write_text(schema)
    values = list(map(codecs_of_file(str(path)).plain.encode, documents))
    return reading_of(f"logctl.schema.location={path}", *properties, parts=parts), values


@pytest.mark.parametrize("masks", [(), (MASKED,)])
@pytest.mark.parametrize("parts", [(), ("value",)])
def test_protobuf_fields_compare_by_default_value_and_as_numbers(tmp_path, parts, masks):
    reading, values = topic(tmp_path / "o.proto", PROTO, ORDERS, *masks, parts=parts)
    expected = {
        **{search: [0] for search in ("$.paid = false", "$.paid != true", "$.n = 0", "$.n == 0", "$.n < 2")},
        **{search: [0] for search in ("$.state = NEW", '$.note == ""', "$.lines == []")},
        **{search: [1] for search in ("$.first.count = 0", "$.lines[*].count == 0", "$.by_name.a.count = 0")},
        **{search: [1] for search in ("$.rank = 0", "$.n == 7", "$.n = 7.0", '$.n == "7"', "$.paid")},
        "$.note = 7": [],
        '$.card_number == ""': [] if masks else [0],
        "$.card_number = 4711": [] if masks else [1],
    }
    assert {search: found(reading, values, search) for search in expected} == expected
    if parts:
        assert RecordSelection(reading, search="$.n = 0").selected("t", Record(0, 0, None, b"", ())).value == b"{}"


@pytest.mark.parametrize("masks", [(), (MASKED,)])
@pytest.mark.parametrize("parts", [(), ("value",)])
def test_avro_decimals_compare_as_exact_numbers(tmp_path, parts, masks):
    reading, values = topic(tmp_path / "o.avsc", AVRO, TOTALS, *masks, parts=parts)
    expected = {
        **{search: [0] for search in ("$.total = 10.9", "$.total == 10.90", '$.total == "10.90"', "$.total = 10.*")},
        "$.total != 10.9": [1],
        "$.total = 12345678901234567890.02": [],
        "$.card_number = 4711": [] if masks else [0, 1],
    }
    assert {search: found(reading, values, search) for search in expected} == expected


def test_strings_of_plain_json_stay_text():
    assert found(reading_of(), [b'{"zip":"1234"}'], "$.zip = 01234 or $.zip == 1234") == []


@pytest.mark.parametrize(
    ("filters", "search", "value", "warns"),
    [
        (Filters(), "4711", b"\x81\xa2id\xcd\x12g", True),
        (Filters(), "re:id", b"\x81\xa2id\xcd\x12g", True),
        (Filters(value_regex="4711"), None, b"\x81\xa2id\xcd\x12g", True),
        (Filters(key="a"), None, b"\x81\xa2id\xcd\x12g", False),
        (Filters(), "4711", "ä".encode() * 999, False),
    ],
)
def test_a_text_search_warns_of_binary_values(filters, search, value, warns):
    selection = RecordSelection(reading_of(), filters, search)
    selection.selected("t", Record(0, 0, None, value, ()))
    assert ("--value-format" in selection.binary_warning) == warns


@pytest.mark.parametrize("masks", [(), (MASKED,)])
def test_regular_expressions_see_the_json_that_decoding_prints(tmp_path, masks):
    reading, values = topic(tmp_path / "o.avsc", AVRO, TOTALS, *masks, parts=())
    record, pasted = Record(0, 0, values[0], values[0], ()), '"total":"10.9'
    for filters in (Filters(value_regex=pasted), Filters(key_regex=pasted)):
        assert RecordSelection(reading, filters).selected("t", record)
        assert not RecordSelection(reading, filters._replace(inverted=True)).selected("t", record)
    assert found(reading, values, "value~total.:.10") == found(reading, values, "re:total.:.10") == [0]
    assert found(reading, values, "value~4711") == ([] if masks else [0, 1])
    if not masks:
        with pytest.raises(Unexamined):
            found(reading, [b"\xff"], "value~total")


@pytest.mark.parametrize("search", ["re:müller/", "value~Müller/"])
def test_regular_expressions_see_through_escapes(search):
    values = [rb'"M\u00fcller/"', '"Müller\\/"'.encode(), rb'"M\\u00fcller/"']
    assert found(reading_of(), values, search) == [0, 1, 2]  # the last is JSON inside JSON
    assert found(reading_of(), values, "value~u00fc") == [0, 2]


@pytest.mark.parametrize("masks", [(), (MASKED,)])
@pytest.mark.parametrize("choice", [DecodingChoice(parts=("value",)), DecodingChoice({"value": "cbor"})])
def test_plain_json_that_was_not_decoded_is_searched_as_stored(choice, masks):
    reading = RecordReading(ClusterTarget(properties=masks), ConnectionSettings(()), choice)
    values = [b'{"no":1,"card_number":"4711"}', b'{"no":2}']
    assert found(reading, values, "$.no = 1") == found(reading, values, "not value~2") == [0]
    assert found(reading, values, "4711") == ([] if masks else [0])
    for value, headers in ((b"\0\0\0\0\7x", ()), (b"{no", (("__value_schema_id", b"\0\0\0\0\7"),))):
        with pytest.raises(Unexamined):
            RecordSelection(reading, Filters(value_regex="z")).selected("t", Record(0, 0, None, value, headers))


@pytest.mark.parametrize("parts", [(), ("value",)])
def test_avro_numbers_compare_as_they_are_printed(tmp_path, parts):
    fields = [{"name": "price", "type": "float"}, {"name": "rate", "type": DECIMAL | {"scale": 8}}]
    schema = json.dumps({"type": "record", "name": "Fee", "fields": fields})
    documents = [{"price": 49.9, "rate": "0.00000001"}, {"price": "Infinity", "rate": "1"}]
    reading, values = topic(tmp_path / "f.avsc", schema, documents, parts=parts)
    expected = {"$.price = 49.9": [0], "$.price <= 49.9": [0], "0.00000001": [0], '$.price == "Infinity"': [1]}
    assert {search: found(reading, values, search) for search in expected} == expected


@pytest.mark.parametrize("parts", [(), ("value",)])
def test_a_text_finds_the_omitted_default_of_a_protobuf_enum(tmp_path, parts):
    reading, values = topic(tmp_path / "o.proto", PROTO, ORDERS, parts=parts)
    assert [found(reading, values, text) for text in ("new", "SENT", "EW", "paid")] == [[0], [1], [], [1]]


@pytest.mark.parametrize("masks", [(), (MASKED,)])
@pytest.mark.parametrize("parts", [(), ("value",)])
def test_a_path_need_not_name_the_branch_of_a_union(tmp_path, parts, masks):
    last4 = [{"name": "last4", "type": "string"}]
    branches = [{"type": "record", "name": name, "fields": last4} for name in ("Card", "Account")]
    schema = json.dumps({"type": "record", "name": "Sale", "fields": [{"name": "by", "type": branches}, FIELDS[1]]})
    documents = [{"by": {name: {"last4": "42"}}, "card_number": "1"} for name in ("Card", "Account")]
    reading, values = topic(tmp_path / "s.avsc", schema, documents, *masks, parts=parts)
    expected = {"$.by.last4 = 42": [0, 1], "$.by.last4": [0, 1], "not $.by.last4 = 42": []}
    expected["$.by.Account.last4 = 42"] = [1]
    assert {search: found(reading, values, search) for search in expected} == expected


@pytest.mark.parametrize(
    ("value", "search", "is_examined"),
    [(b"Ann rang", "Ann", False), (b"Ann rang", "$.name = Ann", True), (b'{"name": "Ann"', "$.name = Ann", False)],
)
def test_a_value_that_a_mask_for_a_field_hides_whole_is_no_miss(value, search, is_examined):
    with nullcontext() if is_examined else pytest.raises(Unexamined, match="masked whole"):
        assert found(reading_of(MASKED), [value], search) == []


@pytest.mark.parametrize("value", [b"\xff\xfe\0\1", b"\xff\xfe\0\1\2\3\4\5"])
def test_a_binary_key_of_eight_bytes_warns_even_if_a_schema_may_describe_it(tmp_path, value):
    reading, _ = topic(tmp_path / "o.avsc", '"string"', [], parts=())
    selection = RecordSelection(reading, Filters(key="a"))
    with suppress(Unexamined):
        selection.selected("t", Record(0, 0, value, None, ()))
    assert ("--key-format" in selection.binary_warning) is (len(value) == 8)


def test_a_regular_expression_reads_only_its_own_header():
    selection = RecordSelection(reading_of(), search="header:a~müller")
    headers = [("a", rb'"m\u00fcller"'), ("b", "müller".encode())]
    assert [bool(selection.selected("t", Record(0, 0, None, b"", (one,)))) for one in headers] == [True, False]


@pytest.mark.parametrize(
    ("stored", "is_in_day"),
    [("2026-03-01T00:00:00", True), ("2026-03-02T00:00:00Z", False), ("2026-03-02T00:30:00+01:00", True)],
)
def test_a_day_ends_before_the_next_midnight_in_utc(stored, is_in_day):
    assert bool(found(reading_of(), [json.dumps({"at": stored}).encode()], "$.at = 2026-03-01")) is is_in_day
