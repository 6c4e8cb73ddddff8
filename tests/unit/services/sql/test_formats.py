"""Keys and values without a schema registry: from bytes to typed rows, and back."""

from __future__ import annotations

import json
import random
import struct
from datetime import date, datetime, time
from decimal import Decimal

import pytest
from support.fakes.sql_records import chunk_of, decoded, encoded, relation_of

from logctl.client.producing.partitioner import partition_for
from logctl.common.errors import UsageError
from logctl.services.sql.model.database import open_database
from logctl.services.sql.model.formats.decoding import RowDecoder, UnreadableRecords
from logctl.services.sql.model.formats.encoding import RowEncoder, topic_partition
from logctl.services.sql.model.formats.json_rewriting import DocumentRewriter

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as opened:
        yield opened


# Type -> what JSON values become, and the values that the type cannot hold.
CONVERSIONS = {
    "INTEGER": (
        {"7": 7, '"-7"': -7, "5.0": 5, "1e3": 1000, "1200e-2": 12, "null": None, "-2147483648": -(2**31)},
        ["1.5", "2147483648", "true", '"0x10"', '"1_0"', '""', "[1]", "1.0000000000000000001", "1e-999", "1e99999"],
    ),
    "BIGINT": ({"9007199254740993": 2**53 + 1, "9007199254740993.0": 2**53 + 1}, ["9223372036854775808"]),
    "DOUBLE": ({"0.1": 0.1, "3": 3.0, '"-Infinity"': float("-inf")}, ["1e999", '"x"', '"1_0"', "false", "{}"]),
    "DECIMAL(30,20)": (
        {"0.12345678901234567891": Decimal("0.12345678901234567891"), "1e-7": Decimal("1e-7"), '"2.5"': Decimal("2.5")},
        ["0.123456789012345678912", "10000000000", "NaN"],
    ),
    "DECIMAL(4,2)": ({"1.1": Decimal("1.1"), "-99.990": Decimal("-99.99")}, ["1.255", "100", "1.2500000000000000001"]),
    "BOOLEAN": ({"true": True, '"FALSE"': False}, ["1", '"yes"']),
    "VARCHAR": (
        {
            '"é\\u0000"': "é\0",
            "12": "12",
            '{"a": [1]}': '{"a":[1]}',
            "0.12345678901234567891": "0.12345678901234567891",
            '"1:0.12345678901234567891"': "1:0.12345678901234567891",
        },
        ['"\\ud800"'],
    ),
    "BLOB": ({'"/wA="': b"\xff\0", '"_wA"': b"\xff\0", '""': b""}, ['"a"', '"a b="']),
    "DATE": ({"1": date(1970, 1, 2), '"2026-01-31"': date(2026, 1, 31)}, ['"2026-02-30"', '"2026-01-31T10:00"', "1e9"]),
    "TIME": ({"1500": time(0, 0, 1, 500_000), '"23:59:01"': time(23, 59, 1)}, ["86400000", "-1", '"10:00+02:00"']),
    "TIMESTAMP": (
        {"-1": datetime(1969, 12, 31, 23, 59, 59, 999_000), '"2026-01-31T02:00:00+02:00"': datetime(2026, 1, 31)},
        ['"2026-01-31T00:00:00.0000001Z"', '"infinity"', "1.5", "999999999999999999"],
    ),
    "INTEGER[][]": ({"[[1, null], null, []]": [[1, None], None, []], "[[1e1]]": [[10]]}, ["[[1.5]]", "[1]", '"[]"']),
    "MAP(VARCHAR, BIGINT)": ({'{"a": 1, "A": null}': {"a": 1, "A": None}}, ['{"a": 1, "a": 2}', '{"a": "x"}', "[]"]),
    'STRUCT("X" DECIMAL(38,20), "Y" VARCHAR)[]': (
        {
            '[{"x": 1, "z": 2}, {"X": 2, "y": "b"}, null]': [{"X": 1, "Y": None}, {"X": 2, "Y": "b"}, None],
            '[{"x": 1.00000000000000000001}]': [{"X": Decimal("1.00000000000000000001"), "Y": None}],
        },
        ["[5]", "[[]]", '[{"x": "a"}]'],
    ),
}


@pytest.mark.parametrize("column_type", CONVERSIONS)
def test_a_json_value_is_converted_exactly_or_its_record_is_counted(database, column_type):
    readable, misfits = CONVERSIONS[column_type]
    values = [f'{{"a": {text}}}'.encode() for text in (*readable, *misfits)]
    rows, unreadable = decoded(database, relation_of({"A": column_type}), values)
    assert [value for (value,) in rows] == list(readable.values())
    assert (unreadable.count, unreadable.offset) == (len(misfits), len(readable))


@pytest.mark.parametrize(
    ("value", "reason"),
    [
        (b'{"a": 1', "the record value is not JSON"),
        (b"", "the record value is not JSON"),
        (b"true", "the record value is not a JSON object"),
        (b'{"b": "\xff"}', "the record value is not UTF-8"),
        (b"[" * 100_000, "the record value is nested too deeply"),
        (
            b'{"a": "secret"}',
            "the record value has a string in the field A, which does not fit the declared type INTEGER",
        ),
        (
            b"\0\0{}",
            "the record value is not JSON; if it begins with a schema id, use the format AVRO, PROTOBUF or JSON_SR",
        ),
    ],
    ids=lambda value: repr(value[:20]),
)
def test_the_first_unreadable_record_is_named_with_its_reason(database, value, reason):
    chunks = [chunk_of([b'{"a": 1}']), chunk_of([b'\xef\xbb\xbf {"a": 2}\r\n', value, b"?"], partition=3)]
    decoder = RowDecoder(relation_of({"A": "INTEGER"}), None)
    for _ in range(2):  # after an invalid document, the decoder runs another statement
        assert decoder.decode(database, chunks, "rows") == UnreadableRecords(2, 3, 1, reason)
        assert database.execute("SELECT ROWPARTITION, ROWOFFSET, A FROM rows").fetchall() == [(0, 0, 1), (3, 0, 2)]


def test_no_chunks_give_no_rows(database):
    relation = relation_of({"A": "INTEGER"}, {"K": "INTEGER"}, key_format="JSON", window_size_ms=5)
    assert RowDecoder(relation, None).decode(database, [], "rows") == UnreadableRecords()
    assert database.execute("SELECT K, A, WINDOWEND FROM rows").fetchall() == []


def test_ordinary_documents_are_not_parsed_in_python(database, monkeypatch):
    monkeypatch.delattr(DocumentRewriter, "rewrite")
    relation = relation_of({"ID": "BIGINT", "RATE": "DOUBLE", "LATE": 'STRUCT("TAGS" VARCHAR[])', "NEVER": "DATE"})
    values = [b'{"Id": 1234567890123456789, "rate": 0.30000000000000004}'] * 50 + [b'{"late": {"tags": ["x"]}}', None]
    rows, _ = decoded(database, relation, values, select="ID, LATE, _is_tombstone")
    assert rows[49:] == [(1234567890123456789, None, False), (None, {"TAGS": ["x"]}, False), (None, None, True)]


@pytest.mark.parametrize("step", [7, 60])
def test_fields_match_in_any_case_whatever_the_size_of_a_step(database, step):
    chance = random.Random(step)
    rows = [(chance.choice([None, index]), chance.choice([None, "n"])) for index in range(60)]

    def document(*row) -> bytes:
        names = ("".join(chance.choice([c, c, c.upper()]) for c in name) for name in ("id", 'it\'s "é"'))
        return json.dumps({name: value for name, value in zip(names, row, strict=True) if value is not None}).encode()

    decoder, found = RowDecoder(relation_of({"ID": "INTEGER", 'IT\'S "É"': "VARCHAR"}), None), []
    for start in range(0, len(rows), step):
        decoder.decode(database, [chunk_of([document(*row) for row in rows[start : start + step]])], "rows")
        found += [row[-2:] for row in database.execute("FROM rows").fetchall()]
    assert found == rows


@pytest.mark.parametrize(
    ("column_type", "literal", "value", "payload"),
    [
        ("INTEGER", "-2", -2, struct.pack(">i", -2)),
        ("BIGINT", "1 + 2**40", 1 + 2**40, struct.pack(">q", 1 + 2**40)),
        ("DOUBLE", "-1.5", -1.5, struct.pack(">d", -1.5)),
        ("VARCHAR", "'é'", "é", "é".encode()),
    ],
)
def test_the_format_kafka_is_that_of_kafkas_serializers(database, column_type, literal, value, payload):
    relation = relation_of({"V": column_type}, {"K": column_type}, value_format="KAFKA")
    records = encoded(database, relation, [f"{literal}, {literal}", f"NULL, {literal}"])
    assert [record[:2] for record in records] == [(payload, payload), (None, payload)]
    rows, unreadable = decoded(database, relation, [payload, None, payload], [None, payload, b"\xff"])
    assert rows == [(None, value), (value, None)]
    assert (unreadable.offset, unreadable.reason[:15]) == (2, "the record key ")


SCALARS = {
    "BOOLEAN": ("true", "false"),
    "BIGINT": ("-9223372036854775808", "0"),
    "DOUBLE": ("0.1::DOUBLE + 0.2", "'-inf'"),
    "DECIMAL(38,20)": ("'-0.12345678901234567891'", "1"),
    "DECIMAL(2,2)": ("0.5", "0"),
    "DECIMAL(9,0)": ("5", "0"),
    "VARCHAR": ("'a,\"b\"' || chr(10)", "''"),
    "BLOB": ("'\\xFF\\x00'", "''"),
    "DATE": ("'2026-01-31'", "'0001-01-01'"),
    "TIME": ("'12:00:00.25'", "'12:00:00.000001'"),
    "TIMESTAMP": ("'1969-01-31 12:00:00.25'", "'2026-01-31 12:00:00.000001'"),
}
NESTED = {
    'STRUCT("A" MAP(VARCHAR, DOUBLE), "B" DATE[])': ("{A: MAP {'k': 'inf'}, B: ['2026-1-3', NULL]}", "{A: NULL, B: []}")
}


@pytest.mark.parametrize(("data_format", "samples"), [("JSON", SCALARS | NESTED), ("DELIMITED", SCALARS)])
def test_every_type_is_read_as_it_was_written(database, data_format, samples):
    columns = {f"C{index}": column_type for index, column_type in enumerate(samples)}
    relation = relation_of(columns, {"K": "VARCHAR", "L": "INTEGER"}, key_format=data_format, value_format=data_format)
    rows = [", ".join(("'k'", "NULL", *row)) for row in (*zip(*samples.values(), strict=True), ["NULL"] * len(samples))]
    keys, values, _, _ = zip(*encoded(database, relation, rows), strict=True)
    written = database.execute("SELECT * EXCLUDE (ROWTIME, _is_tombstone, WINDOWSTART) FROM given").fetchall()
    assert decoded(database, relation, values, keys) == (written, UnreadableRecords())


def test_json_is_written_as_ksqldb_reads_it(database):
    columns = {"T": "TIMESTAMP", "D": "DATE", "P": "DECIMAL(4,2)", "X": "DOUBLE", "B": "BLOB"}
    relation = relation_of(columns, {"K": "VARCHAR"}, key_format="JSON")
    (record,) = encoded(database, relation, ["'k', '1970-01-01 00:00:01', '1970-01-03', 0.1, 'nan', 'a'"])
    assert record == (b'"k"', b'{"T":1000,"D":2,"P":0.10,"X":"NaN","B":"YQ=="}', (), 1000)
    database.execute("UPDATE given SET _is_tombstone = true")
    assert RowEncoder(relation, None).encode(database, "given") == [(b'"k"', None, (), 1000)]


def test_a_single_json_key_is_a_value_without_an_object(database):
    relation = relation_of({"A": "INTEGER"}, {"K": "VARCHAR"}, key_format="JSON")
    keys = [b'"a,b"', b'{"x": 1}', b"null", b"plain", b'"a","other":1']
    rows, unreadable = decoded(database, relation, [b"{}"] * 5, keys, select="K, _key")
    assert rows == [("a,b", keys[0]), ('{"x":1}', keys[1]), (None, keys[2])]
    assert unreadable == UnreadableRecords(2, 0, 3, "the record key is not JSON")


def test_delimited_values_need_one_field_for_each_column(database):
    relation = relation_of({"A": "VARCHAR", "B": "INTEGER"}, value_format="DELIMITED")
    rows, unreadable = decoded(database, relation, [b'"x""y",1\r\n', b",", b'"",2', b"a,1,2", b'"a"b,1', b"a,x"])
    assert rows == [('x"y', 1), (None, None), ("", 2)]
    assert unreadable == UnreadableRecords(3, 0, 3, "the record value has 3 delimited fields instead of the declared 2")


@pytest.mark.parametrize(("key_format", "key"), [("KAFKA", b"ann"), ("JSON", b'"ann"')])
def test_a_windowed_key_ends_with_the_start_of_its_window(database, key_format, key):
    relation = relation_of({"N": "BIGINT"}, {"K": "VARCHAR"}, key_format=key_format, window_size_ms=500)
    (record,) = encoded(database, relation, ["'ann', 1"], window_start_ms=60_000)
    assert record.key == key + struct.pack(">q", 60_000)
    assert topic_partition(relation, record.key, 1000) == partition_for(key, 1000)
    keys = [record.key, b"short", None]
    rows, unreadable = decoded(database, relation, [record.value] * 3, keys, select="K, WINDOWSTART, WINDOWEND")
    assert rows == [("ann", 60_000, 60_500)]
    reason = "the record's key does not end with a window's start timestamp, as a windowed key must"
    assert unreadable == UnreadableRecords(2, 0, 1, reason)


@pytest.mark.parametrize(
    ("column_type", "pattern", "text"),
    [
        ("BIGINT", None, "3600250"),
        ("VARCHAR", "yyyy-MM-dd HH:mm:ss.SSSXXX", '"1970-1-1 3:0:0.250+02"'),
        ("TIMESTAMP", None, '"1970-01-01T01:00:00.250Z"'),
        ("VARCHAR", "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", '"1970-01-01T03:00:00.250+02:00"'),
        ("VARCHAR", "yyyy-MM-dd'T'HH:mm:ss.SSSXXX", '"1970-01-01T01:00:00.250Z"'),
    ],
)
def test_rowtime_comes_from_the_timestamp_column_except_for_tombstones(database, column_type, pattern, text):
    relation = relation_of({"T": column_type}, timestamp_column="T", timestamp_format=pattern)
    values = [f'{{"t": {text}}}'.encode(), None, b"{}", b'{"t": -5}']
    rows, unreadable = decoded(database, relation, values, select="ROWTIME")
    assert rows == [(3_600_250,), (1000,)]
    reason = "the record's TIMESTAMP column T is null or is not a time between the years 1970 and 9999"
    assert unreadable == UnreadableRecords(2, 0, 2, reason)


def test_a_masked_part_is_null_where_its_column_cannot_hold_text(database):
    decoder = RowDecoder(relation_of({"A": "INTEGER", "B": "VARCHAR"}, {"K": "INTEGER"}), None, "***")
    chunk = chunk_of([b'{"a": "***", "b": "***"}', b"***"], [b"***", b"\0\0\0\1"])
    assert decoder.decode(database, [chunk], "rows") == UnreadableRecords()
    assert database.execute("SELECT K, A, B FROM rows").fetchall() == [(None, None, "***"), (1, None, None)]


def test_a_record_without_a_timestamp_is_unreadable(database):
    rows, unreadable = decoded(database, relation_of({"A": "INTEGER"}), [b"{}"], time_ms=-1)
    reason = "the record's timestamp is missing or is not between the years 1970 and 9999"
    assert (rows, unreadable.reason) == ([], reason)


@pytest.mark.parametrize(
    ("relation", "message"),
    [
        (relation_of({"A": "DATE"}, {"K": "DATE"}), "KAFKA cannot hold the column K of type DATE"),
        (relation_of({"A": "BLOB", "B": "BLOB"}, value_format="KAFKA"), "KAFKA holds a single column, not 2: A, B"),
        (relation_of({"A": "DATE[]"}, value_format="DELIMITED"), "DELIMITED cannot hold the column A"),
        (relation_of({"A": "DATE"}, {"K": "BLOB"}, key_format="NONE"), "NONE cannot hold the column K"),
        (relation_of({"A B": "DATE"}, value_format="AVRO"), "AVRO does not allow the field name A B"),
        (relation_of({"A": "DATE[][]"}, value_format="PROTOBUF"), "PROTOBUF cannot hold the type DATE"),
        (relation_of({"A": "MAP(INTEGER, DATE)"}), "cannot have a column of the type MAP"),
    ],
)
def test_columns_that_a_format_cannot_hold_are_refused(relation, message):
    with pytest.raises(UsageError, match=message):
        RowEncoder(relation, None)
