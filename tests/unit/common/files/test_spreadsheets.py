"""Texts of users in CSV: no spreadsheet takes them for formulas, and each comes back as it was."""

from __future__ import annotations

import csv
import io

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.common.files.spreadsheets import csv_row, marked, unmarked


@pytest.mark.parametrize(
    ("text", "cell"),
    [
        ('=HYPERLINK("x")', '\'=HYPERLINK("x")'),
        ("+49 30", "'+49 30"),
        ("-", "'-"),
        ("@sum", "'@sum"),
        ("'=1", "''=1"),
        ("orders-1", "orders-1"),
        ("'quoted'", "'quoted'"),
        ("", ""),
    ],
)
def test_only_what_would_be_a_formula_is_marked(text: str, cell: str) -> None:
    assert marked(text) == cell
    assert unmarked(cell) == text


@given(st.text(alphabet="'=+-@a1 \t"))
def test_every_text_comes_back(text: str) -> None:
    assert unmarked(marked(text)) == text
    assert marked(text)[:1] not in tuple("=+-@")


@given(st.lists(st.text(alphabet="'=a,\"\r\n\t\x1b\\é") | st.integers(), min_size=1))
def test_a_reader_gets_each_cell_of_a_row_back(values):
    [row] = csv.reader(io.StringIO(csv_row(values), newline=""))
    assert list(map(unmarked, row)) == list(map(str, values))


def test_null_differs_from_an_empty_text_and_a_negative_number_is_no_formula():
    assert csv_row([None, "", -1.5, "-1.5", "\udc80"]) == ',"",-1.5,\'-1.5,\\udc80\n'
