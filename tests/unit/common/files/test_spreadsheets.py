"""Texts of users in CSV: no spreadsheet takes them for formulas, and each comes back as it was."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.common.files.spreadsheets import marked, unmarked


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
