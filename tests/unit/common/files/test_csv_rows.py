"""The rows of a CSV file do not depend on the pieces in which it comes."""

import pytest

from logctl.common.errors import UsageError
from logctl.common.files.csv_rows import RowReader


def rows_of(*pieces, row_max_bytes=100):
    reader = RowReader(lambda _: None, row_max_bytes)
    rows = [row for piece in pieces for row in reader.feed(piece)]
    return [row.cells for row in (*rows, *reader.feed(b"", is_last=True))]


@pytest.mark.parametrize(
    ("data", "rows"),
    [
        pytest.param(b"a", [["a"]], id="shorter than a byte order mark"),
        pytest.param("a;é\r\n1;2".encode("utf-16"), [["a", "é"], ["1", "2"]], id="UTF-16"),
        pytest.param("a,b".encode("utf-8-sig"), [["a", "b"]], id="UTF-8 with a mark"),
        pytest.param(
            b"a,b\nsep=;\n1;2;3,4\n", [["a", "b"], ["sep=;"], ["1;2;3", "4"]], id="a late declaration is data"
        ),
        pytest.param(b'"a\nsep=;\nb",c\n', [["a\nsep=;\nb", "c"]], id="a quoted declaration is data"),
        pytest.param(b'"a\nb,c,d";e\n', [["a\nb,c,d", "e"]], id="quoted commas separate nothing"),
        pytest.param(b"a, b\n1, 2\n", [["a", "b"], ["1", "2"]], id="blanks after each comma"),
        pytest.param(b',"b"\n', [["", "b"]], id="an empty first cell"),
    ],
)
def test_a_file_gives_the_same_rows_whole_and_byte_by_byte(data, rows):
    assert rows_of(data) == rows_of(*(bytes([byte]) for byte in data)) == rows


@pytest.mark.parametrize("piece", [b"a,b\n", b"a,b\rc"])
def test_a_row_comes_as_soon_as_it_has_ended(piece):
    assert [row.cells for row in RowReader(print, 100).feed(piece)] == [["a", "b"]]


@pytest.mark.parametrize(
    ("data", "line"),
    [
        pytest.param(b"PK\x03\x04", 1, id="a workbook"),
        pytest.param(b"\xef\xbb\xbfa\n\xe9\n", 2, id="Windows-1252 after the mark of UTF-8"),
        pytest.param(b"a\n" + b"x" * 101, 2, id="a long row that has not ended"),
    ],
)
def test_unreadable_input_is_refused_with_its_line(data, line):
    with pytest.raises(UsageError, match=rf"^line {line}\b"):
        rows_of(data)


def test_a_row_may_be_as_long_as_the_limit():
    assert rows_of(b"abcd\n", row_max_bytes=5) == [["abcd"]]
