"""Records from files: logctl's own CSV, other tables, and the lines of kcat."""

from __future__ import annotations

import csv
import io
import json
import random
from decimal import Decimal
from typing import Any

import pytest

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.records import text
from logctl.admin.records.csv_export import as_csv, title_line
from logctl.admin.records.loading.csv_header import HeaderOptions
from logctl.admin.records.loading.csv_input import CsvFile
from logctl.admin.records.loading.csv_loading import CsvOptions
from logctl.admin.records.loading.json_lines import parse_document, parse_json, record_of
from logctl.admin.records.masked_record import MaskedRecord
from logctl.common.errors import UsageError
from logctl.wire.records import NewRecord, Record

_PARTS = [sign.encode() for sign in (*"a,;\t\"'=-@\r\n\0 é\ufeff\x1a", "NULL", "\r\n", "null")] + [b"\xff"]
_OLD = b"topic,partition,offset,timestamp,key,value,headers\n"


def load(data: bytes, step: int = 1 << 20, warnings: list[str] | None = None, **options: Any) -> list[Any]:
    """Return the records of a regular file that is read in pieces of `step` bytes."""
    pieces = [*(data[at : at + step] for at in range(0, len(data), step)), b""]
    warn = ([] if warnings is None else warnings).append
    file = CsvFile("file", CsvOptions(**options), FrontEnd(warn=lambda text: warn(text.removeprefix("file: "))))
    file.settle_numbers(pieces)
    return [parsed for parsed, _ in file.records(pieces, is_pipe=False)]


def values(data: bytes, **options: Any) -> list[Any]:
    return [json.loads(parsed.record.value, parse_float=Decimal) for parsed in load(data, **options)]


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


@pytest.mark.parametrize("step", [1, 1000])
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
def test_a_table_is_read_as_spreadsheets_save_it(table: str, step: int) -> None:
    warnings: list[str] = []
    [parsed] = load(table.encode(), step, warnings, key_column="ID")
    assert parsed.record[:2] == (b"007", '{"id":"007","name":"Zoë \\"Z\\"\\n€"}'.encode())
    assert not warnings


def spelt(number: Decimal, decimal: str, grouping: str) -> str:
    return f"{number:,}".translate({ord(","): grouping, ord("."): decimal})


@pytest.mark.parametrize("seed", range(4))
def test_a_saved_table_loads_as_its_author_meant_it_or_names_the_option_that_does(seed: int) -> None:
    rng, refusals = random.Random(seed), set()
    for _ in range(150):
        separator, decimal = rng.choice(",;\t"), rng.choice(".,")
        grouping = rng.choice(["", " ", "\xa0", "'", *[",."[decimal == ","]] * 3])
        amounts = [Decimal(rng.randrange(-(10**7), 10**7) // rng.choice([1, 1000])).scaleb(-rng.choice([0, 0, 2, 3]))]
        amounts += [Decimal(rng.randrange(10**5)).scaleb(-rng.choice([0, 2, 3])) for _ in range(rng.randrange(3))]
        table = [{"id": f"A{at}", "town": "Přerov, CZ", "amount": amount} for at, amount in enumerate(amounts)]
        has_header, padding = rng.random() < 0.8, [""] * 2 * rng.randrange(2)
        above = rng.choice([[], [[]], [["Stock, March", *padding]], [["Stock", *padding], ["March"], padding]])
        rows = [*above, list(table[0])] if has_header else []
        rows += [[row["id"], row["town"], spelt(row["amount"], decimal, grouping)] for row in table]
        rows.insert(rng.randrange(len(rows) + 1), padding)
        out = io.StringIO()
        out.write(rng.choice(["", f"sep={separator}\r\n", "#TYPE System.Management.Automation.PSCustomObject\r\n"]))
        csv.writer(out, delimiter=separator, quoting=rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL])).writerows(rows)
        remedies = {
            "--decimal-separator": {"decimal": decimal},
            "--column-names": {"header": HeaderOptions(names=tuple(table[0]))},
        }
        options = {"json_columns": ("amount",)}
        while True:
            try:
                assert values(out.getvalue().encode(), **options) == table
                break
            except UsageError as error:
                if (option := next((option for option in remedies if option in error.hint), None)) is None:
                    raise
            assert not (has_header and option == "--column-names")
            options |= remedies.pop(option)
            refusals.add(option)
    assert refusals == {"--decimal-separator", "--column-names"}


@pytest.mark.parametrize(
    ("cells", "numbers"),
    [
        ("1.250|980|1250,75", "1250 980 1250.75"),
        ("1.250|0.125", "1.250 0.125"),
        ("1,250|1,250,000", "1250 1250000"),
        ("1 250|-1,5E+03", "1250 -1.5E+03"),
        ("[1.250]|1,5", "[1.250] 1.5"),
    ],
)
def test_one_number_settles_the_decimal_separator_of_a_file(cells: str, numbers: str) -> None:
    rows = load("\n".join(["n", *cells.split("|")]).encode(), 4, json_columns=("n",))
    assert [row.record.value.decode() for row in rows] == [f'{{"n":{number}}}' for number in numbers.split()]


@pytest.mark.parametrize("above", ["Stock;\n", "Stock\n\n", "Stock, March\nin pieces\n\n", "#TYPE Some.Type\n", ";\n"])
def test_titles_above_a_table_of_texts_are_skipped(above: str) -> None:
    assert values(f"{above}name;town\nAda;Bern\n".encode()) == [{"name": "Ada", "town": "Bern"}]


def test_a_title_directly_above_needs_a_column_of_values_or_its_line() -> None:
    assert values(b"Stock\nname;n\nAda;7\n") == [{"name": "Ada", "n": "7"}]
    assert values(b'Stock "A\nx,y\n2025;town\nAda;Bern\n', header=HeaderOptions(3)) == [{"2025": "Ada", "town": "Bern"}]
    with pytest.raises(UsageError, match="line 2 has 2 cells") as caught:
        load(b"name\nLovelace, Ada\nHopper, Grace\n")
    assert "--header-row" in caught.value.hint


@pytest.mark.parametrize(
    "table",
    [
        "1,Ada\n2,Bob",
        "A1,Ada\nA27,Bob",
        "Ada,paid\nBob,open\nCy,paid",
        "ada@example.org\nx",
        "2026-01-31T10:00Z,a\nb,c",
    ],
)
def test_a_first_row_that_may_be_data_is_refused(table: str) -> None:
    with pytest.raises(UsageError, match="line 1 may be data") as caught:
        load(table.encode())
    assert "--header-row 1" in caught.value.hint
    assert len(load(table.encode(), header=HeaderOptions(1))) == table.count("\n")


@pytest.mark.parametrize(
    "table", ["name,town\nAda,Bern", "address1,n\n1 Main St,x", "id,type\n1,type", "#type a,b\nx,y", "a\na\nb"]
)
def test_an_ordinary_header_row_is_not_refused(table: str) -> None:
    assert [list(row) for row in values(table.encode())] == [table.split("\n")[0].split(",")]


def test_a_row_of_a_pipe_becomes_a_record_before_the_next_piece_is_awaited() -> None:
    pieces = iter([b"a,b\n", b'1,"x\n', b'y"\n', b"2,z\rrest", b"unread"])
    records = CsvFile("stdin", CsvOptions(json_columns=("a",)), FrontEnd()).records(pieces, is_pipe=True)
    assert [next(records)[1], next(records)[1], *pieces] == [2, 4, b"unread"]


def test_names_and_keys_stay_text_whatever_signs_they_have() -> None:
    [parsed] = load(b'"%s""k",{}\n"a""\\\n",%d\n', key_column='%s"k')
    assert (parsed.record.key, json.loads(parsed.record.value)) == (b'a"\\\n', {'%s"k': 'a"\\\n', "{}": "%d"})


def test_only_the_chosen_columns_are_json() -> None:
    [parsed] = load(b"a,b,c,d\n12345678901234567890.10,TRUE,,1\n", json_columns=("a", "b", "c"))
    assert parsed.record.value == b'{"a":12345678901234567890.10,"b":true,"c":null,"d":"1"}'


@pytest.mark.parametrize(
    ("data", "options", "message"),
    [
        (b'a,b\n"1\n2",3\n4\n', {}, "line 4 has 1 cell, but the header row in line 1 has 2"),
        (b"Report\na;b\nc;d\n", {}, "line 2 has 2 cells"),
        (b"Report\n\nname\nAda\n", {}, "line 1 may be a title"),
        (b"Gr\xf6\xdfe;Ort\nklein;Bern\ngross;Genf\n", {}, "line 1: the text is not UTF-8"),
        (b"id,name,n\n1,Ada,2\nTotal:,,2\n", {}, "line 3 is a row of totals"),
        (b",town\nAda,Bern\nBob,Genf\n", {}, "line 2: column 1 has text, but no name"),
        (b"a,b\n\nc,d\n", {"header": HeaderOptions(2)}, "line 2, which --header-row names"),
        (b"a;n\nx;980\ny;1.250\n", {"json_columns": ("n",)}, "line 3: '1.250' .* is ambiguous"),
        (b"a,n\nx,1.250\n", {"json_columns": ("n",)}, "line 2: '1.250' .* is ambiguous"),
        (b"a;n\nx;1,5\ny;1.5\n", {"json_columns": ("n",)}, "line 3: '1.5' .* in line 2"),
        (b"a;n\nx;1.5\n", {"json_columns": ("n",), "decimal": ","}, "line 2: '1.5' .* --decimal-separator"),
        (b"a,,b\n1,2,3\n", {}, "line 2: column 2 has text, but no name"),
        (b'a,b\n1,"2\n3,4\n', {}, "line 2: a quoted cell is not closed"),
        (b'a,b\n1,"2"3\n', {}, "line 2: .* text follows"),
        (b"a,a\n", {}, "line 1: two columns"),
        (b"a,b\n", {"key_column": "c"}, "no column 'c' for --key-column"),
        (b"a\n007\n", {"json_columns": ("a",)}, "line 2: '007' in the column 'a' is not JSON"),
        ("a\nPřerov\n".encode("cp1250"), {}, "line 2: the text is not UTF-8"),
        (b"a\n\xc3\xa9\n\xe9\n", {}, "line 3: the text is not UTF-8"),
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
    assert parse_json(line, 1) == ((b"\xff\0\xc3\xa9", None, (("a", b"\xfe"), ("a", None), ("b", b"")), 5), 1)
    with pytest.raises(UsageError, match="line 1: kcat could not decode the payload"):
        parse_json(line[:-1] + b',"payload_error":"no schema"}', 1)


def test_the_dump_of_another_tool_gets_a_conversion() -> None:
    with pytest.raises(UsageError) as caught:
        parse_json(b'{"key": "k", "content": "v", "timestampType": "CREATE_TIME"}', 1)
    assert "jq -c '{key: .key, value: .content}' FILE" in caught.value.hint


@pytest.mark.parametrize("row", [b"Total,3", b"1.23457E+18,3", b",3", b"id,n"])
def test_a_doubtful_row_gets_one_warning(row: bytes) -> None:
    warnings: list[str] = []
    load(b"id,n\n%s\n%s\n7,7\n" % (row, row), warnings=warnings, key_column="id")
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
        record_of({"value": {"a": "/w=="}, "value_encoding": "display"}, 1, ())


@pytest.mark.parametrize(
    "item", [{"value": {"a": "b"}}, {"value": None}, {"value": "MQ==", "value_encoding": "base64"}]
)
def test_only_plain_text_is_parsed_for_a_schema(item: dict[str, Any]) -> None:
    parsed = dict(item)
    parse_document(parsed, "value", 1)
    assert parsed == item


def test_each_header_of_an_edited_cell_begins_at_a_name_and_an_equals_sign() -> None:
    [row] = load(_NEW + b't,0,0,,k,v,"a=1,2,b=3",\n')
    assert row.record.headers == (("a", b"1,2"), ("b", b"3"))


@pytest.mark.parametrize("value", [text.Undecodable.of(b"plain", "no"), text.Undecodable.of(b"\0\xff", "no")])
def test_an_undecodable_value_is_loaded_as_it_was_stored(value: bytes) -> None:
    assert load(exported(record(None, value)))[0].record.value == value
