"""JSON as lines, and the bytes of a record as text that can be edited."""

from __future__ import annotations

import json

import pytest

from logctl.admin.records.browse import CUT_BYTES, BrowsedRecord
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.drafts import HEX, JSON, TEXT, as_bytes, as_text, form_of, headers_text, parse_headers
from logctl.admin.records.json_layout import indented, is_json, json_lines, paths_of
from logctl.admin.records.json_path import parse_path
from logctl.admin.records.schemas import RecordSchemas
from logctl.common.errors import UsageError
from logctl.tui.records.record_draft import DraftField, check_schema, converted, source_of
from logctl.tui.records.record_rows import row, short_time
from logctl.wire.records import Record


def test_layout_keeps_digits_and_repeated_names_and_escapes_control_characters():
    text = '{"a":0.10,"a":[ ],"\\u00e4":["\\u001b\x9b\x7f",123456789012345678901234.5]}'
    assert indented(list(json_lines(text))).splitlines() == [
        "{", '  "a": 0.10,', '  "a": [],', '  "ä": [', '    "\\u001b\\u009b\\u007f",',
        "    123456789012345678901234.5", "  ]", "}",
    ]  # fmt: skip


def test_the_beginning_of_a_document_loses_no_text():
    assert [line.value for line in json_lines('{"a": [1, "cu')] == ["{", "[", "1", '"cu']


@pytest.mark.parametrize("text", ["[INFO] up", '{"a": NaN}', "[1 2]", "{} x", "5", "[" * 50_000 + "x"])
def test_other_text_is_not_json(text):
    assert not is_json(text)


def test_each_suggested_path_leads_to_its_value():
    document = {"a": [{"b": 1}, [2, 3]], "c d": {"it's": 4, "x.y": 5}, "e": [6]}
    lines = list(json_lines(json.dumps(document)))
    found = [parse_path(path).found(document) for path, line in paths_of(lines) if line.value.isdigit()]
    assert found == [[1], [2], [3], [4], [5], [6]]


@pytest.mark.parametrize(
    ("data", "form"),
    [
        (b'{"a":[1.0,"\\u2028"]}', JSON),
        ("zwei\n\tZeilen ä".encode(), TEXT),
        (b"", TEXT),
        (b"line\r\n", HEX),
        (b"\x1b[2J", HEX),
        ("a\u2028b".encode(), HEX),
        (b"\x00\xff", HEX),
    ],
)
def test_bytes_are_edited_in_a_form_that_gives_them_back(data, form):
    assert form_of(data) == form
    assert as_bytes(as_text(data, form), form, "the value") == data


@pytest.mark.parametrize("data", [b"caf\xe9", b"caf\xe2\x82", b"\xf0", b"a" * 30 + b"\xf0\x9f\x98"])
def test_an_incomplete_last_character_is_shown_in_every_part_of_a_record(data):
    item = row("0:0", BrowsedRecord(0, Record(0, 0, data[-9:], data, (("h", data[-9:]),)), 0), PayloadDecoder())
    assert (item["value"], item["value_start"]) == (data.hex(), data.hex())
    assert (item["key"], item["headers"]) == (data[-9:].hex(), f"h={data[-9:].hex()}")


@pytest.mark.parametrize("is_cut", [False, True])
def test_text_that_is_cut_inside_a_character_stays_text(is_cut):
    data = ("€" * 1000).encode()[: CUT_BYTES if is_cut else None]
    item = row("0:0", BrowsedRecord(0, Record(0, 0, data, data, ()), 3000, is_cut), PayloadDecoder())
    assert set(item["key"] + item["value_start"]) == {"€", "…"}


@pytest.mark.parametrize("data", [b' {"n" :1,\t"e":{ }, "s": "a, \x7f\xe2\x80\xa8"}\r\n', b"[\n    1,\n    []\n]"])
def test_an_edited_json_scalar_changes_no_other_byte(data):
    source = source_of("t", 0, Record(0, 0, None, data, ()), PayloadDecoder())
    value = source.draft.value._replace(text=source.draft.value.text.replace("1", '"two"', 1))
    assert source.edited(source.draft._replace(value=value)).value == data.replace(b"1", b'"two"')
    assert converted(source.draft.value, HEX, original=data).text == data.hex(" ")


def test_headers_come_back_from_their_text_or_have_none():
    headers = (("a", b"x=y "), ("a", b"\xff"), ("null", None), ("empty", b""), ("lines", b"1\n2"))
    assert parse_headers(headers_text(headers)) == headers
    assert [headers_text(((name, b"v"),)) for name in ("a=b", "a:hex", "a\nb", "\x1b", "")] == [None] * 5


def test_binary_bytes_cannot_be_switched_to_text():
    assert converted(DraftField("6f 6b", HEX), TEXT) == DraftField("ok", TEXT)
    with pytest.raises(UsageError, match="without changing its bytes"):
        converted(DraftField("ff", HEX), TEXT)


def test_an_edit_must_still_fit_the_schema(tmp_path):
    path = tmp_path / "word.avsc"
    path.write_text('{"type": "record", "name": "W", "fields": [{"name": "word", "type": "string"}]}')
    decoder = PayloadDecoder(RecordSchemas(str(path)))
    source = source_of("t", 0, Record(0, 0, None, b"\x0aquick", ()), decoder)
    assert source.draft.value.form == HEX
    check_schema(source, source.record._replace(value=b"\x04ok"), decoder)
    with pytest.raises(UsageError, match="no longer fits its schema"):
        check_schema(source, source.record._replace(value=b"\x0aq"), decoder)


def test_older_times_are_coarser():
    now_ms, day_ms = 1_700_000_000_000, 86_400_000
    times = [short_time(now_ms - days * day_ms, now_ms) for days in (0, 1, 400)]
    assert times == ["22:13:20Z", "11-13 22:13Z", "2022-10-10"]
