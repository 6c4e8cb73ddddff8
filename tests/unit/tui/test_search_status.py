"""The status line of a search in the record browser."""

from types import SimpleNamespace

import pytest

from logctl.tui.records.range_texts import _search_parts


@pytest.mark.parametrize(("unsearched", "arrived", "text"), [(100, 7, "the other 107"), (0, 7, "about 7 new records")])
def test_the_records_that_were_not_searched_include_those_written_since(unsearched, arrived, text):
    page = SimpleNamespace(progress=SimpleNamespace(matched=0), held=True, records=[], unsearched=unsearched)
    assert text in _search_parts(SimpleNamespace(page=page, is_searching=False), arrived)[-1]
