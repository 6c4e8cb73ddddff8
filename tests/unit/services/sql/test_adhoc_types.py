"""Inferred types hold every value exactly, whichever records the sample had. No cluster."""

from __future__ import annotations

import itertools
import json
import random
from decimal import Decimal

import numpy as np
import pytest

from logctl.common.errors import UsageError
from logctl.services.sql.model.adhoc.field_sql import rows_with_long_numbers
from logctl.services.sql.model.adhoc.topic_fields import MOST_FIELDS, TopicFields
from logctl.services.sql.model.adhoc.topic_rows import TopicRows, rows_view
from logctl.services.sql.model.arrow import PulledStream
from logctl.services.sql.model.database import open_database
from logctl.wire.record_chunk import BinaryColumn, RecordChunk

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def database(tmp_path_factory):
    with open_database(tmp_path_factory.mktemp("spill"), threads=1) as opened:
        yield opened


def chunk(values: list[str | bytes | None]) -> RecordChunk:
    count = len(values)
    stored = BinaryColumn.from_list([value.encode() if isinstance(value, str) else value for value in values])
    keys = BinaryColumn.from_list([None] * count)
    return RecordChunk(np.zeros(count, np.int32), np.arange(count), np.zeros(count, np.int64), keys, stored)


def read(database, values, names=("v",), *, needs_all=False):
    """The fields, the rows and the unreadable rows, with only the first value as the sample."""
    fields = TopicFields("t", names, needs_all)
    rows = TopicRows(database, fields, lambda: None)
    rows.sample(chunk(values[:1]))
    layout = None
    while layout != rows.layout:
        layout, converted = rows.layout, rows.convert(chunk(values))
    arrays = iter(converted.arrays)
    stream = PulledStream(rows.arrow_schema(), lambda: lambda: next(arrays, None))
    with database.cursor() as cursor:
        cursor.register("rows", stream)
        found = cursor.execute(rows_view(layout, "rows", is_latest=False)).fetchall()
    return fields, [row[: len(layout.fields)] for row in found], converted.unreadable


@pytest.mark.parametrize(
    ("first", "late", "column_type", "expected"),
    [
        ("1", "2.5", "DOUBLE", [1.0, 2.5]),
        ("1", "1e2", "DOUBLE", [1.0, 100.0]),
        ("1", '"2"', "BIGINT", [1, 2]),
        ("1", '"2.5"', "DOUBLE", [1.0, 2.5]),
        ("0.5", '"0.1000000000000000000001"', "DECIMAL(38,22)", [Decimal("0.5"), Decimal("0.1000000000000000000001")]),
        ("1", '"007"', "VARCHAR", ["1", "007"]),
        ('[1.5, "2"]', '["1_0"]', "VARCHAR[]", [["1.5", "2"], ["1_0"]]),
        ('[1, "2"]', '["3"]', "BIGINT[]", [[1, 2], [3]]),
        ('"1"', '"2"', "VARCHAR", ["1", "2"]),
        ('[{"a": 1}, {"A": 2}]', '[{"a": null, "A": 3}]', "VARCHAR[]", [['{"a":1}', '{"A":2}'], ['{"a":null,"A":3}']]),
        ('{"a": 1}', '{"A": 2}', 'STRUCT("a" BIGINT)', [{"a": 1}, {"a": 2}]),
        ('[{"a": {"b": "x"}}]', '[{"A": {"B": "y"}}]', 'STRUCT("a" STRUCT("b" VARCHAR))[]', [
            [{"a": {"b": "x"}}], [{"a": {"b": "y"}}]]),
        ('{"é": 1}', '{"É": 2}', 'STRUCT("é" BIGINT, "É" BIGINT)', [{"é": 1, "É": None}, {"é": None, "É": 2}]),
        ("1", "true", "VARCHAR", ["1", "true"]),
        ("true", "1", "VARCHAR", ["true", "1"]),
        ("null", "7", "BIGINT", [None, 7]),
        ("1", "9223372036854775807", "BIGINT", [1, (1 << 63) - 1]),
        ("1", "9223372036854775808", "DECIMAL(38,0)", [1, 1 << 63]),
        ("1", "1" * 39, "VARCHAR", ["1", "1" * 39]),
        ("0.5", "9007199254740993", "DECIMAL(38,1)", [Decimal("0.5"), 9007199254740993]),
        ("0.5", "90071992547409.93", "DECIMAL(38,2)", [Decimal("0.5"), Decimal("90071992547409.93")]),
        ("0.5", "0.1000000000000000000001", "DECIMAL(38,22)", [Decimal("0.5"), Decimal("0.1000000000000000000001")]),
        ("0.5", "0.30000000000000004", "DOUBLE", [0.5, 0.1 + 0.2]),
        ("0.5", "0.10000000000000001", "DOUBLE", [0.5, 0.1]),
        ("0.5", "1e-400", "VARCHAR", ["0.5", "1e-400"]),
        ("0.5", "1e400", "VARCHAR", ["0.5", "1e400"]),
        ('"a"', "1e-400", "VARCHAR", ["a", "1e-400"]),
        ('"a"', "0.1000000000000000000001", "VARCHAR", ["a", "0.1000000000000000000001"]),
        ("[]", "[1, 2.5]", "DOUBLE[]", [[], [1.0, 2.5]]),
        ("[1]", '{"a": 1}', "VARCHAR", ["[1]", '{"a":1}']),
        ("{}", '{"a": 1}', 'STRUCT("a" BIGINT)', [{"a": None}, {"a": 1}]),
        ('{"a": 1}', '{"a": 1, "A": 2}', "VARCHAR", ['{"a":1}', '{"a":1,"A":2}']),
        ('[{"a": 1}]', '[{"b": true}]', 'STRUCT("a" BIGINT, "b" BOOLEAN)[]', [
            [{"a": 1, "b": None}], [{"a": None, "b": True}]]),
    ],
)  # fmt: skip
def test_a_late_value_widens_the_type(database, first, late, column_type, expected):
    fields, rows, unreadable = read(database, [f'{{"v": {first}}}', f'{{"v": {late}}}'])
    assert [column.type for column in fields.needed_columns()] == [column_type]
    assert ([value for (value,) in rows], unreadable) == (expected, {})


def test_names_that_no_column_can_have_get_a_number(database):
    values = ['{"id": 1}', '{"_key": "k", "": 3, "a\\"\'/~b": 4, "\\u0000": 5}']
    fields, rows, _ = read(database, values, (), needs_all=True)
    assert [column.name for column in fields.needed_columns()] == ["id", "_key_1", "_1", "a\"'/~b", "_2"]
    assert rows == [(1, None, None, None, None), (None, "k", 3, 4, 5)]
    assert "field '_key' is read as column _key_1" in fields.remarks()[0]


@pytest.mark.parametrize("names", [("ab",), ("AB",), ("aB", "ab")])
@pytest.mark.parametrize("values", [(1, 2, 3), ("a", "b", "c"), ([1], [2], [3])])
def test_spellings_of_a_field_are_one_column(database, names, values):
    written = [json.dumps({name: value}) for name, value in zip(("Ab", "ab", "AB"), values, strict=True)]
    fields, rows, _ = read(database, written, names)
    assert rows == [(value,) for value in values]
    [remark] = fields.remarks()
    assert "'ab', 'Ab', 'AB' differ only by case and are read as one column; read" in remark


def test_a_record_with_two_spellings_is_reported(database):
    fields, rows, _ = read(database, ['{"V": 1}', '{"v": 2}', '{"v": null, "V": 3}', *["{}"] * 60, '{"V": 4, "v": 5}'])
    assert (rows[:3], rows[-1]) == ([(1,), (2,), (3,)], (5,))
    assert "(partition 0, offset 63)" in fields.remarks()[0]


def test_only_ascii_letters_match_in_any_case(database):
    assert read(database, ['{"é": 1, "É": 2}'], (), needs_all=True)[1] == [(1, 2)]


def test_too_many_spellings_are_refused(database):
    spellings = ["".join(letters) for letters in itertools.product("aA", repeat=5)]
    with pytest.raises(UsageError, match="more than 16 spellings"):
        read(database, ["{}", *(json.dumps({name: 1}) for name in spellings)], ("aaaaa",))


def test_a_late_value_of_another_kind_in_a_text_field_is_kept(database):
    assert read(database, ['{"v": "a"}', '{"v": 12}', '{"v": {"b": [1]}}'])[1] == [("a",), ("12",), ('{"b":[1]}',)]


def test_values_that_are_no_objects_are_unreadable_and_tombstones_are_not(database):
    values = ['{"v": 1}', "{broken", b'{"v": "\xff"}', "[1]", "", None, ' \n{"v": 2}', " 7", '{"v": "\\ud800"}']
    _, rows, unreadable = read(database, values)
    assert [value for (value,) in rows] == [1, None, None, None, None, None, 2, None, None]
    assert sorted(unreadable) == [1, 2, 3, 4, 7, 8]


@pytest.mark.parametrize(
    ("damaged", "reason"), [(b'"caf\xe9"', "not UTF-8"), (b'["\\ud83d"]', "surrogate"), (b'{"\xff": 1}', "not UTF-8")]
)
def test_a_damaged_field_makes_a_record_unreadable_only_for_a_query_that_reads_it(database, damaged, reason):
    values = [b'\xef\xbb\xbf{"v": "\xc3\xa9"}', b'{"w": %s, "v": "\\ud83d\\ude00"}' % damaged, b'{"v": tru}']
    _, rows, unreadable = read(database, values)
    assert (rows, list(unreadable)) == ([("é",), ("😀",), (None,)], [2])
    assert "at character 7" in unreadable[2]
    assert reason in read(database, values, ("v", "w"))[2][1]


def test_deep_nesting_becomes_text(database):
    deep = "[" * 40 + "1" + "]" * 40
    fields, rows, _ = read(database, ['{"v": null}', f'{{"v": {deep}}}'])
    assert fields.needed_columns()[0].type == "VARCHAR" + "[]" * 8
    assert rows[1][0] == [[[[[[[[deep[8:-8]]]]]]]]]


def test_too_many_fields_refuse_a_star_but_not_a_named_field(database):
    wide = json.dumps({f"f{number}": 1 for number in range(MOST_FIELDS + 1)} | {"v": 5})
    assert read(database, [wide, '{"other": 1}'])[1] == [(5,), (None,)]
    with pytest.raises(UsageError, match="more than 1,000 different fields"):
        read(database, [wide], needs_all=True)


def test_long_numbers_are_found_across_the_blocks_of_the_scan():
    for shift in range(18):
        values = [b" " * ((256 << 10) - shift), b"1234567.12345678", b" 123456.12345678 "]
        assert rows_with_long_numbers(BinaryColumn.from_list(values)).tolist() == [False, True, False]


NUMBERS = ["0", "-7", "2.5", "1e3", "0.1234567890123456789", "12345678901234567890", "9007199254740993", "1" * 40]


def random_text(chance: random.Random, depth: int, kind: int) -> str:
    """Mostly of the given kind, so that not every field ends up as text."""
    kind = chance.randrange(6) if chance.random() < 0.06 else kind
    if kind == 0 or chance.random() < 0.1:
        return "null"
    if kind == 1 or depth == 3:
        return chance.choice(NUMBERS[: chance.choice((2, 2, 4, 8))])
    if kind in (2, 3):
        return chance.choice(('"a"', '"12"', '"é\\n"') if kind == 2 else ("true", "false"))
    if kind == 4:
        return f"[{', '.join(random_text(chance, depth + 1, 5 - 4 * (depth % 2)) for _ in range(chance.randrange(3)))}]"
    names = chance.sample(range(1, 6), chance.randrange(5))
    members = (f'"{chance.choice("fffF")}{name}": {random_text(chance, depth + 1, name)}' for name in names)
    return "{" + ", ".join(members) + "}"


def is_same(found, written) -> bool:
    if isinstance(found, str) and not isinstance(written, str):
        found = json.loads(found, parse_float=Decimal)
    if isinstance(written, str) and not isinstance(found, str):
        written = Decimal(written)
    if isinstance(written, dict):
        found, written = ({name.lower(): value for name, value in members.items()} for members in (found, written))
        return written.keys() <= found.keys() and all(is_same(found[name], written.get(name)) for name in found)
    if isinstance(written, list):
        return len(found) == len(written) and all(map(is_same, found, written, strict=False))
    found = Decimal(repr(found)) if isinstance(found, float) else found
    return found == written and isinstance(found, bool) == isinstance(written, bool)


@pytest.mark.parametrize("seed", range(8))
def test_random_documents_come_back_exactly(database, seed):
    chance = random.Random(seed)
    values = [f'{{"v": {random_text(chance, 0, 5 if seed % 4 else 1)}}}' for _ in range(12)]
    _, rows, unreadable = read(database, values)
    assert not unreadable
    for (found,), text in zip(rows, values, strict=True):
        assert is_same(found, json.loads(text, parse_float=Decimal)["v"]), (found, text)
