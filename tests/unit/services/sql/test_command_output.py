"""The rows of `logctl sql` in every format."""

from __future__ import annotations

import csv
import io
import json
import random
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from uuid import UUID

import pytest
import yaml

from logctl.cli.shell import output
from logctl.cli.shell.output import Format, Layout
from logctl.cli.sql.result_output import result_writer
from logctl.cli.sql.statement_runner import progress_line
from logctl.common.errors import OperationFailed, UsageError
from logctl.services.sql.admin.result_values import unique_names, value_text
from logctl.services.sql.model.continuous.plan import SqlColumn

LONG = "12345678901234567890123456.780"
COLUMNS = (SqlColumn("customer", "VARCHAR"), SqlColumn("total", "DECIMAL(38,3)"))


@pytest.fixture
def written(capsys):
    def write(form, *batches, columns=COLUMNS, error=None, headers=True, **options):
        writer = result_writer(columns, Layout(form, headers), **options)
        for batch in batches:
            writer.write(batch)
        writer.finish(["a notice"], error)
        return capsys.readouterr()

    return write


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (None, "NULL"),
        (True, "true"),
        (1 << 100, "1267650600228229401496703205376"),
        (0.1 + 0.2, "0.30000000000000004"),
        (float("-inf"), "-Infinity"),
        (Decimal("1E-10"), "0.0000000001"),
        (b"a\\\x00\xff", r"a\x5C\x00\xFF"),
        (date(2026, 1, 31), "2026-01-31"),
        (time(1, 2, 3, 4), "01:02:03.000004"),
        (datetime(2026, 1, 31, 12, 0, 0, 250000, UTC), "2026-01-31T12:00:00.250Z"),
        (-timedelta(days=1, seconds=10, milliseconds=500), "-P1DT10.5S"),
        (timedelta(), "PT0S"),
        (UUID(int=1), "00000000-0000-0000-0000-000000000001"),
        ({"a": [Decimal("1.50"), None, float("nan")], 2: b"\x01"}, r'{"a": [1.50, null, "NaN"], "2": "\\x01"}'),
    ],
)
def test_the_text_of_a_value(value, text):
    assert value_text(value) == text


def test_repeated_column_names_become_unique_and_others_stay():
    assert unique_names(["id", "id", "id_1", "id"]) == ["id", "id_2", "id_1", "id_3"]


@pytest.mark.parametrize("form", [Format.TABLE, Format.WIDE, Format.JSON, Format.YAML, Format.CSV])
def test_every_digit_and_no_control_character_is_written(written, form, monkeypatch):
    monkeypatch.setattr("sys.stdout.isatty", lambda: form is Format.CSV)  # CSV in a file keeps its text
    text = written(form, [("\x1b[31m\u202e", Decimal(LONG))]).out
    assert LONG in text
    assert f"'{LONG}'" not in text
    assert f'"{LONG}"' not in text
    assert not {"\x1b", "\u202e"} & set(text)


@pytest.mark.parametrize("seed", range(10))
def test_documents_and_csv_hold_the_rows_however_they_are_batched(written, seed):
    chance = random.Random(seed)
    rows = [("".join(chance.choices("ab,\"' :#日", k=4)), chance.randrange(-9, 9)) for _ in range(seed)]
    batches = [rows[start : start + 3] for start in range(0, len(rows), 3)]
    document = json.loads(written(Format.JSON, *batches).out)
    assert document == {
        "columns": [{"name": "customer", "type": "VARCHAR"}, {"name": "total", "type": "DECIMAL(38,3)"}],
        "rows": [{"customer": customer, "total": total} for customer, total in rows],
        "notices": ["a notice"],
        "complete": True,
        "errors": [],
    }
    assert yaml.safe_load(written(Format.YAML, *batches).out) == document
    table = list(csv.reader(io.StringIO(written(Format.CSV, *batches).out)))
    assert table == [["customer", "total"], *([customer, str(total)] for customer, total in rows)]


@pytest.mark.parametrize("form", [Format.JSON, Format.YAML])
def test_a_document_that_a_failure_cuts_is_closed_and_incomplete(written, form):
    document = yaml.safe_load(written(form, [("a", 1)], error=OperationFailed("gone")).out)
    assert (len(document["rows"]), document["complete"], document["errors"][0]["message"]) == (1, False, "gone")


@pytest.mark.parametrize("form", [Format.TABLE, Format.JSON, Format.YAML, Format.CSV])
def test_a_failure_before_the_first_row_writes_nothing(written, form):
    assert written(form, error=OperationFailed("gone")).out == ""


def test_a_json_column_is_embedded_unless_that_would_lose_a_part(written):
    rows = [('{"a": 1.10}',), ('{"a": 1, "a": 2}',)]
    text = written(Format.JSON, rows, columns=[SqlColumn("%s", "JSON")], is_endless=True).out
    assert text.splitlines() == ['{"%s": {"a": 1.10}}', r'{"%s": "{\"a\": 1, \"a\": 2}"}']


def test_csv_tells_null_from_empty_text_and_marks_formulas_but_not_numbers(written):
    text = written(Format.CSV, [("", None), ("=1+1", Decimal("-2.50"))], headers=False).out
    assert text == '"",\n\'=1+1,-2.50\n'


def test_the_name_format_needs_one_column_or_a_column_called_name(written):
    columns = (SqlColumn("KIND", "VARCHAR"), SqlColumn("NAME", "VARCHAR"))
    assert written(Format.NAME, [("stream", "SALES")], columns=columns).out == "SALES\n"
    with pytest.raises(UsageError, match="2 columns"):
        written(Format.NAME)


def test_a_table_aligns_numbers_and_wide_letters(written):
    assert written(Format.TABLE, [("日本", 5), (None, 1234567)]).out.splitlines() == [
        "customer    total",
        "日本            5",
        "NULL      1234567",
    ]


@pytest.mark.parametrize(("row_count", "is_endless"), [(1001, False), (1, True)])
def test_a_large_or_endless_table_is_written_before_its_end(capsys, row_count, is_endless):
    writer = result_writer(COLUMNS, Layout(), is_endless=is_endless)
    writer.write([("a", 1)] * row_count)
    assert len(capsys.readouterr().out.splitlines()) == 1 + row_count
    writer.write([("b", 2)])
    assert capsys.readouterr().out == "b             2\n"


def test_a_narrow_terminal_names_the_columns_that_it_leaves_out(written, monkeypatch):
    monkeypatch.setattr(output, "terminal_width", lambda: 40)
    columns = [SqlColumn(name, "VARCHAR") for name in ("first", "second", "third")]
    done = written(Format.TABLE, [("a" * 25, "b" * 25, "c" * 25)], columns=columns)
    assert done.out.split() == ["first", "a" * 25]
    assert "columns not shown at a terminal width of 40: second, third" in done.err
    assert "c" * 25 in written(Format.WIDE, [("a" * 25, "b" * 25, "c" * 25)], columns=columns).out


def test_the_progress_bar():
    assert progress_line(2500, 10000, 2.0) == "[#####...............]  25%  2,500 of 10,000 records, 1,250/s"
    assert progress_line(3, 0, 1.0) == "3 records read, 3/s"
