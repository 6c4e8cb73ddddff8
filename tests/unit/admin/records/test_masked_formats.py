"""A format must not show what a masking rule hides."""

import json

import pytest

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records.document_formats import document_bytes
from logctl.admin.records.masked_record import MaskedRecord, reversibly
from logctl.admin.records.masks import parse_masks
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.text import MaskedPayload
from logctl.common.errors import UsageError
from logctl.wire.records import Record

MASK = "logctl.mask=value:$.pin"


def reading(properties, **forms):
    return RecordReading(ClusterTarget(properties=tuple(properties)), ConnectionSettings(()), DecodingChoice(forms))


@pytest.mark.parametrize(
    ("document", "is_set_with_masks", "shown"),
    [
        ({"pin": 7, "a": 1}, False, b'{"pin":"***","a":1}'),
        ('{"pin":7}', True, b"***"),
        (["pin", 7], False, b"***"),
        (["pin", 7], True, b'["pin",7]'),
    ],
)
def test_a_document_without_field_names_is_masked_whole(document, is_set_with_masks, shown):
    rules = ["logctl.format=t:value=msgpack"] * is_set_with_masks
    stored = Record(0, 0, None, document_bytes(json.dumps(document).encode(), "msgpack"), ())
    record = reading([MASK, *rules], value="msgpack").prepared("t", stored)
    assert (record.value, isinstance(record, MaskedRecord)) == (shown, b"***" in shown)


@pytest.mark.parametrize(("data", "shown"), [(b'{"a":77}', b"***"), ((42).to_bytes(8), b"42")])
def test_json_is_not_shown_as_a_number(data, shown):
    assert reading([MASK], value="long").prepared("t", Record(0, 0, None, data, ())).value == shown


def test_an_option_cannot_name_a_function_that_the_users_property_lacks():
    form = "python:json:loads"
    assert reading([f"logctl.format=t:value={form}"], value=form).forms_of("t").value == form
    with pytest.raises(UsageError):
        reading([], value=form).forms_of("t")


def test_a_masked_export_has_the_text_that_can_be_encoded_and_stays_marked():
    value = MaskedPayload(b"for display")
    value.reversible = lambda: b"for encoding"
    [record] = reversibly(lambda topic, partition, records: records)("t", 0, [MaskedRecord(0, 0, b"k", value, ())])
    assert (record.key, record.value, record.is_masked) == (b"k", b"for encoding", True)


@pytest.mark.parametrize(
    ("header", "is_masked"),
    [
        (b'refused {"email": "zo\\u00eb@a.example"}', True),
        ("refused Order[email=zoë@a.example]".encode(), True),
        (b"card 4111 has expired", True),
        (b"order A-17 was refused", False),
        (b"4111", False),
    ],
)
def test_a_header_that_quotes_a_masked_value_is_masked(header, is_masked):
    masked = parse_masks(["value:$..email", "value:$.card"], json.loads)
    value = json.dumps({"order": "A-17", "card": 4111, "who": {"email": "zoë@a.example"}}).encode()
    assert masked(Record(0, 0, None, value, (("error", header),))).headers == (
        ("error", b"***" if is_masked else header),
    )


@pytest.mark.parametrize(("pin", "shown"), [("471", b"***"), ("47", b"pin 47 is wrong")])
def test_a_header_is_masked_for_a_quote_of_three_characters(pin, shown):
    record = Record(0, 0, None, json.dumps({"pin": pin}).encode(), (("error", f"pin {pin} is wrong".encode()),))
    assert parse_masks(["value:$.pin"], json.loads)(record).headers == (("error", shown),)


def test_binary_data_that_is_masked_whole_may_hold_the_field_of_a_search():
    assert not reading([MASK]).prepared("t", Record(0, 0, None, b"\x81\xa3pin\x07", ())).value.is_plain_text


def test_a_header_is_masked_for_a_quote_with_the_escapes_of_json():
    value = json.dumps({"name": "Müller"}).encode()
    record = Record(0, 0, None, value, (("error", rb"no customer M\u00fcller here"),))
    assert parse_masks(["value:$.name"], json.loads)(record).headers == (("error", b"***"),)
