"""JSON that is formatted in pieces gives the text of the standard library."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.cli.shell.indented_json import indented_pieces

SCALARS = st.none() | st.booleans() | st.integers() | st.floats() | st.sampled_from(["", "null}", 'é"\n'])
VALUES = st.recursive(
    SCALARS, lambda inner: st.lists(inner) | st.tuples(inner) | st.dictionaries(SCALARS, inner), max_leaves=12
)


@pytest.mark.slow
@given(VALUES, st.booleans(), st.integers(1, 3))
def test_the_text_equals_that_of_json_dumps(value, ensure_ascii, entries):
    pieces = indented_pieces(value, ensure_ascii, entries=entries)
    assert "".join(pieces) == json.dumps(value, indent=2, ensure_ascii=ensure_ascii)
