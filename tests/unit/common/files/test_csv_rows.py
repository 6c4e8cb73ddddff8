"""The rows of a CSV file do not depend on the pieces in which it comes."""

import csv

import pytest

from logctl.common.errors import UsageError
from logctl.common.files import csv_rows


def rows_of(*pieces):
    lines = [line for group in csv_rows.line_groups([*pieces, b""]) for line in group]
    return list(csv_rows.rows_of(lines, csv_rows.dialect_of(lines)))


@pytest.mark.parametrize(
    ("data", "rows"),
    [
        pytest.param(b"a", [(1, ["a"])], id="one cell"),
        pytest.param("a;é\r\n\r\n1;2".encode(), [(1, ["a", "é"]), (3, ["1", "2"])], id="an empty line"),
        pytest.param(b'"a\r\nb,c,d";e\rf;g', [(1, ["a\r\nb,c,d", "e"]), (3, ["f", "g"])], id="quoted commas"),
        pytest.param(b'a, b\n1, "2"\n', [(1, ["a", "b"]), (2, ["1", "2"])], id="blanks after each comma"),
        pytest.param(b',"b"\n', [(1, ["", "b"])], id="an empty first cell"),
        pytest.param(b'5" disk;b\n', [(1, ['5" disk', "b"])], id="a quotation mark within a cell"),
    ],
)
def test_a_file_gives_the_same_rows_whole_and_byte_by_byte(data, rows):
    assert rows_of(data) == rows_of(*(bytes([byte]) for byte in data)) == rows


@pytest.mark.parametrize(
    ("data", "line"),
    [
        pytest.param(b"PK\x03\x04", 1, id="a workbook"),
        pytest.param(b"a\n\xe9\n", 2, id="Windows-1252"),
        pytest.param(b"a\n" + b"x" * 101, 2, id="a long line"),
        pytest.param(b'a\n"' + b"x\n" * 51, 2, id="a long row"),
    ],
)
def test_unreadable_input_is_refused_with_its_line(data, line, monkeypatch):
    monkeypatch.setattr(csv_rows, "LINE_MAX_BYTES", 100)
    with pytest.raises(UsageError, match=rf"^line {line}\b"):
        rows_of(data)


def test_a_cell_may_be_longer_than_the_limit_of_the_library_which_stays():
    limit = csv.field_size_limit()
    assert rows_of(b"x" * (limit + 1)) == [(1, ["x" * (limit + 1)])]
    assert csv.field_size_limit() == limit
