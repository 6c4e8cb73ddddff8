"""An edit of a YAML text changes only the values that differ."""

import pytest

from logctl.common.files.yaml_edits import with_changes


@pytest.mark.parametrize(
    ("text", "before", "after", "edited"),
    [
        pytest.param("", {}, {"a": 1}, "a: 1\n", id="empty"),
        pytest.param("# c", {}, {"a": 1}, "# c\na: 1\n", id="only a comment"),
        pytest.param("# c\n", {}, {"a": 1}, "# c\na: 1\n", id="only a comment line"),
        pytest.param("own: 1\na: 1\n", {"a": 1}, {"a": 2}, "own: 1\na: 2\n", id="an unknown key"),
        pytest.param("a: 1\nb: 1\n", {"a": "1"}, {"a": "1", "b": 2}, "a: 1\nb: 2\n", id="an unchanged spelling"),
        pytest.param("a:\n  b: 1\n", {"a": {"b": 1}}, {"a": 2}, "a: 2\n", id="a mapping becomes a value"),
        pytest.param("a:\n", {"a": {}}, {"a": {"b": 1}}, "a:\n  b: 1\n", id="a null becomes a mapping"),
        pytest.param("a:\n  b: 1\n", {}, {"a": {"c": 1}}, "a:\n  c: 1\n", id="an unknown mapping is replaced"),
        pytest.param("l:\n  - x\nm:\n    k: 1\n", {}, {"a": 1}, "l:\n  - x\nm:\n    k: 1\na: 1\n", id="indentation"),
        pytest.param("a: 1\n# of b\nb: 2\n", {"a": 1}, {}, "# of b\nb: 2\n", id="a deletion above a comment"),
        pytest.param(
            "a:\n  x: 1\n# of b\nb: 2\n",
            {"a": {"x": 1}},
            {"a": {"x": 1, "y": 2}},
            "a:\n  x: 1\n  y: 2\n# of b\nb: 2\n",
            id="an addition above a comment",
        ),
        pytest.param("a: 1\n# end\n", {}, {"b": 2}, "a: 1\n# end\nb: 2\n", id="an addition at the end"),
        pytest.param("# of a\na: 1\nb: 1\n", {"a": 1}, {"a": 2}, "# of a\na: 2\nb: 1\n", id="a change below a comment"),
    ],
)
def test_comments_layout_and_other_entries_stay(text, before, after, edited):
    assert with_changes(text, before, after) == edited
