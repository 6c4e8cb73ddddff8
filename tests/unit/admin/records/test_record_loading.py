"""Records from files: logctl's own CSV, other tables, and the lines of kcat."""

from __future__ import annotations

import csv
import io
import random
from typing import Any

import pytest

from logctl.admin.records import text
from logctl.admin.records.csv_export import as_csv, title_line
from logctl.admin.records.csv_loading import CsvOptions, reader_of
from logctl.admin.records.masked_record import MaskedRecord
from logctl.common.errors import UsageError
from logctl.common.files.csv_rows import RowReader
from logctl.wire.records import NewRecord, Record

_PARTS = [sign.encode() for sign in (*"a,;\t\"'=-@\r\n\0 é\ufeff\x1a", "NULL", "\r\n", "null")] + [b"\xff"]
_OLD = b"topic,partition,offset,timestamp,key,value,headers\n"


def load(data: bytes, step: int = 1, warnings: list[str] | None = None, **options: Any) -> list[Any]:
    warn = ([] if warnings is None else warnings).append
    reader = RowReader(warn, 1 << 20)
    header, *rows = [
        row
        for at in range(0, len(data) + step, step)
        for row in reader.feed(data[at : at + step], is_last=at >= len(data))
    ]
    return list(map(reader_of(header, CsvOptions(**options), warn).parse, rows))


def record(key: Any, value: Any, headers: Any = (), timestamp: int = 5) -> Record:
    return Record(offset=0, timestamp=timestamp, key=key, value=value, headers=headers)


def exported(*records: Record, null: bytes = b"", form: str = "string") -> bytes:
    write = as_csv(null, text.Forms(form, form))
    return title_line(False) + b"".join(write("t", 3, one) for one in records)


@pytest.mark.parametrize("null", [b"", b"NULL", b"-"])
@pytest.mark.parametrize("form", ["string", "hex", "base64"])
def test_an_export_loads_as_the_same_records(null: bytes, form: str) -> None:
    rng = random.Random(f"{null!r}{form}")

    def data() -> bytes | None:
        return None if rng.random() < 0.2 else b"".join(rng.choices(_PARTS, k=rng.randrange(4)))

    def headers() -> Any:
        return tuple(((data() or b"").decode(errors="ignore"), data()) for _ in range(rng.randrange(3)))

    times = -1, 0, 1_700_000_000_123, (1 << 63) - 1
    records = [record(data(), data(), headers(), rng.choice(times)) for _ in range(200)]
    expected = [(NewRecord(one.key, one.value, one.headers, one.timestamp), 3) for one in records]
    assert load(exported(*records, null=null, form=form), step=37) == expected


def test_the_cells_before_the_last_column_are_for_people() -> None:
    data = exported(record(b"=1", b"\xff", (("a", b"1"), ("b", None))), record(None, b"v"))
    _, first, second = csv.reader(io.StringIO(data.decode()))
    assert first[:7] == ["t", "3", "0", "1970-01-01T00:00:00.005Z", "'=1", "/w==", "a=1,b="]
    assert second[4:] == ["", "v", "", ""]


def test_decoded_data_keeps_its_schema_and_format() -> None:
    [parsed] = load(exported(record(text.DecodedNumber.of("-2", "short"), text.DecodedJson.of(b'{"a":1.0}', 7))))
    assert (parsed.record.key, parsed.record.value, parsed.record.value.schema_id) == (b"\xff\xfe", b'{"a":1.0}', 7)
    with pytest.raises(UsageError, match="line 2: the value was decoded with a schema"):
        load(exported(record(None, text.MaskedPayload(b"***"))))


def test_an_edited_tombstone_is_not_written_as_a_tombstone() -> None:
    with pytest.raises(UsageError, match="line 2: the cell of 'value' was changed"):
        load(exported(record(b"k", None)).replace(b",k,,", b",k,new,"))


def test_an_export_of_an_earlier_release_needs_a_choice_for_empty_values() -> None:
    data, warnings = _OLD + b"t,0,0,1970-01-01T00:00:00.005Z,k,,a=1\n", list[str]()
    with pytest.raises(UsageError, match="line 2: the empty cell may be a tombstone"):
        load(data)
    assert load(data, warnings=warnings, null="") == [((b"k", None, (("a", b"1"),), 5), 0)]
    assert "no column 'exact'" in warnings[0]
    assert load(data, null="NULL", as_new=True) == [((b"k", b"", (("a", b"1"),), 5), 0)]
    assert load(_OLD + b"t,first,0,Monday,k,v,\n", as_new=True) == [((b"k", b"v", (), -1), None)]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be", "cp1252"])
@pytest.mark.parametrize(
    "table",
    [
        'id,name\n007,"Zoë ""Z""\n€"',
        'id;name;;\r\n007;"Zoë ""Z""\n€";;\r\n;;;\r\n\r\n',
        '"id"\t"name"\r007\t"Zoë ""Z""\n€"\r',
        'sep=:\r\nid:name\r\n007:"Zoë ""Z""\n€"\r\n',
        'id, name\n007, "Zoë ""Z""\n€"\n',
    ],
)
def test_a_table_is_read_as_spreadsheets_save_it(table: str, encoding: str) -> None:
    warnings: list[str] = []
    [parsed] = load(table.encode(encoding), warnings=warnings, key_column="ID")
    assert parsed.record[:2] == (b"007", '{"id":"007","name":"Zoë \\"Z\\"\\n€"}'.encode())
    assert len(warnings) == (encoding == "cp1252")


def test_only_the_chosen_columns_are_json() -> None:
    [parsed] = load(b"a,b,c,d\n12345678901234567890.10,TRUE,,1\n", json_columns=("a", "b", "c"))
    assert parsed.record.value == b'{"a":12345678901234567890.10,"b":true,"c":null,"d":"1"}'


@pytest.mark.parametrize(
    ("data", "options", "message"),
    [
        (b'a,b\n"1\n2",3\n4\n', {}, "line 4 has 1 cell, but the header row in line 1 has 2"),
        (b"Report\n\na;b\n", {}, "line 3 has 2 cells"),
        (b"a,,b\n1,2,3\n", {}, "line 2: column 2 has text, but no name"),
        (b'a,b\n1,"2\n3,4\n', {}, "line 2: the input ends within a quoted cell"),
        (b'a,b\n1,"2"3\n', {}, "line 2: text follows"),
        (b"a,a\n", {}, "line 1: two columns"),
        (b"a,b\n", {"key_column": "c"}, "no column 'c' for --key-column"),
        (b"a\n007\n", {"json_columns": ("a",)}, "line 2: the cell of 'a' is not JSON"),
        ("a\nПривет\n".encode("cp1251"), {}, "line 2 is not UTF-8"),
        (b"a\n\xc3\xa9\n\xe9\n", {}, "line 3 is not UTF-8"),
        (_OLD + b"t,0,0,1.7E+12,k,v,\n", {}, "line 2: the timestamp"),
        (_OLD + b"Total,0,3,,,,\n", {}, "line 2 has no key, value or timestamp"),
        (_OLD, {"key_column": "key"}, "--key-column does not apply"),
    ],
)
def test_a_bad_row_is_named_by_its_line(data: bytes, options: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        load(data, **options)


def test_a_line_of_kcat_keeps_binary_data_and_nulls() -> None:
    line = (
        b'{"topic":"t","partition":1,"offset":0,"tstype":"create","ts":5,"broker":1,'
        b'"headers":["a","\xfe","a",null,"b",""],"key":"\xff\\u0000\xc3\xa9","payload":null}'
    )
    assert text.parse_json(line, 1) == ((b"\xff\0\xc3\xa9", None, (("a", b"\xfe"), ("a", None), ("b", b"")), 5), 1)
    with pytest.raises(UsageError, match="line 1: kcat could not decode the payload"):
        text.parse_json(line[:-1] + b',"payload_error":"no schema"}', 1)


def test_the_dump_of_another_tool_gets_a_conversion() -> None:
    with pytest.raises(UsageError) as caught:
        text.parse_json(b'{"key": "k", "content": "v", "timestampType": "CREATE_TIME"}', 1)
    assert "jq -c '{key: .key, value: .content}' FILE" in caught.value.hint


@pytest.mark.parametrize("row", [b"Total,3", b"1.23457E+18,3", b",3", b"id,n"])
def test_a_doubtful_row_gets_one_warning(row: bytes) -> None:
    warnings: list[str] = []
    load(b"id,n\n%s\n%s\n" % (row, row), warnings=warnings, key_column="id")
    assert [warning[:6] for warning in warnings] == ["line 2"]


_NEW = b"topic,partition,offset,timestamp,key,value,headers,exact\n"


@pytest.mark.parametrize(
    ("cell", "time_ms"), [(b"", -1), (b"1970-01-01T01:00:01+01:00", 1000), (b"1970-01-01 00:00:02", 2000)]
)
def test_a_timestamp_is_in_utc_unless_it_has_a_zone_and_may_be_empty(cell: bytes, time_ms: int) -> None:
    assert load(_NEW + b"t,,0,%b,,v,,\n" % cell) == [(NewRecord(None, b"v", (), time_ms), None)]


def test_eight_digits_are_not_taken_for_a_date() -> None:
    with pytest.raises(UsageError, match="timestamp"):
        load(_NEW + b"t,0,0,20260131,k,v,,\n")


def test_a_row_with_only_the_last_cell_is_a_record() -> None:
    assert load(_NEW + b't,0,0,,,,,"{""value"":null}"\n') == [(NewRecord(None, None, (), -1), 0)]


@pytest.mark.parametrize("exact", [b'{""headers"":[{""key"":""a"",""value"":""1,b=2""}]}', b'{""json"":1}'])
def test_a_last_cell_that_does_not_fit_its_row_is_refused(exact: bytes) -> None:
    with pytest.raises(UsageError, match="exact"):
        load(_NEW + b't,0,0,,k,v,a=3,"%b"\n' % exact)


@pytest.mark.parametrize(("table", "count"), [(b"key,value,exact\nk,v,\n", 0), (b"key,value,exact,note\nk,v,,x\n", 1)])
def test_an_export_warns_only_of_columns_that_it_leaves_out(table: bytes, count: int) -> None:
    warnings: list[str] = []
    load(table, warnings=warnings)
    assert len(warnings) == count


def test_a_masked_record_is_still_known_as_masked_when_it_is_loaded() -> None:
    rows = load(exported(MaskedRecord(*record(b"k", b"***")), record(b"k", b"***")))
    assert [row.is_masked for row in rows] == [True, False]


def test_the_last_cell_is_empty_where_the_plain_reading_is_right() -> None:
    assert exported(record(b"k", b"v", (("a", b"1"),)), null=b"NULL").endswith(b",k,v,a=1,\n")
    assert exported(record(b"k", b"")).endswith(b",k,,,\n")


def test_a_share_groups_export_has_the_delivery_count_before_the_last_cell() -> None:
    line = as_csv(b"", text.Forms())("t", 3, text.CountedRecord.of(record(b"k", b"v"), 4))
    [row] = csv.DictReader(io.StringIO((title_line(True) + line).decode()))
    assert (row["delivery_count"], row["exact"]) == ("4", "")


def test_a_cell_that_a_schema_will_encode_is_read_as_json() -> None:
    [row] = load(b'key,value,exact\nk,"{""a"": 1}",\n', encoded=["value"])
    assert (row.record.key, row.record.value) == (b"k", b'{"a":1}')


def test_a_json_column_keeps_its_capitals_and_takes_the_text_for_null() -> None:
    rows = load(b'a,,b\n"[""Ab""]",,x\nN/A,,y\n', json_columns=("a",), null="N/A")
    assert [row.record.value for row in rows] == [b'{"a":["Ab"],"b":"x"}', b'{"a":null,"b":"y"}']


@pytest.mark.parametrize(("form", "stored"), [("msgpack", b"\xa1a"), ("cbor", b"\x61a")])
def test_a_decoded_string_of_a_format_is_loaded_as_its_stored_bytes(form: str, stored: bytes) -> None:
    value = text.DecodedJson.of(b'"a"')
    value.form = form
    assert load(exported(record(None, value)))[0].record.value == stored


def test_a_document_that_is_only_for_display_is_not_loaded() -> None:
    with pytest.raises(UsageError, match="for display"):
        text.record_of({"value": {"a": "/w=="}, "value_encoding": "display"}, 1, ())


@pytest.mark.parametrize(
    "item", [{"value": {"a": "b"}}, {"value": None}, {"value": "MQ==", "value_encoding": "base64"}]
)
def test_only_plain_text_is_parsed_for_a_schema(item: dict[str, Any]) -> None:
    parsed = dict(item)
    text.parse_document(parsed, "value", 1)
    assert parsed == item


def test_a_file_that_changes_from_windows_text_to_utf_8_is_refused() -> None:
    with pytest.raises(UsageError, match="line 3"):
        load(b"name\n" + "Zoë\n".encode("cp1252") + "Zoë\n".encode())


def test_each_header_of_an_edited_cell_begins_at_a_name_and_an_equals_sign() -> None:
    [row] = load(_NEW + b't,0,0,,k,v,"a=1,2,b=3",\n')
    assert row.record.headers == (("a", b"1,2"), ("b", b"3"))


@pytest.mark.parametrize("value", [text.Undecodable.of(b"plain", "no"), text.Undecodable.of(b"\0\xff", "no")])
def test_an_undecodable_value_is_loaded_as_it_was_stored(value: bytes) -> None:
    assert load(exported(record(None, value)))[0].record.value == value
