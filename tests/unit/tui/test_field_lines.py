"""The page of a row's details shows values of every shape."""

import pytest

from logctl.tui.panes.fields import field_lines


@pytest.mark.parametrize(
    ("value", "lines"),
    [
        ([1, "b"], ["a  1, b"]),
        ([0.5, None], ["a  0.5, -"]),
        ([["billing", 3], ("audit", None)], ["a  (billing, 3), (audit, -)"]),
        ({"b": {"c": [1, 2]}}, ["a  b=(c=(1, 2))"]),
        ([{"b": 1}, {"b": []}], ["a", "  b  1", "", "  b  -", ""]),
    ],
)
def test_a_value_is_shown_whole(value, lines):
    assert list(field_lines({"a": value})) == lines
