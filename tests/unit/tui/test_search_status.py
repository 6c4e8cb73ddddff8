"""The status line of a search in the record browser."""

import re
from types import SimpleNamespace

import pytest

from logctl.admin.records.browse import RecordPage, ScanProgress
from logctl.client.positions import Position, PositionKind, Range
from logctl.common.errors import OperationFailed
from logctl.tui.records.range_texts import _search_parts, no_match_text, range_titles, status_parts


@pytest.mark.parametrize(("unsearched", "arrived", "text"), [(100, 7, "the other 107"), (0, 7, "about 7 new records")])
def test_the_records_that_were_not_searched_include_those_written_since(unsearched, arrived, text):
    page = SimpleNamespace(progress=SimpleNamespace(matched=0), held=True, records=[], unsearched=unsearched)
    assert text in _search_parts(SimpleNamespace(page=page, is_searching=False), arrived)[-1]


SEARCH = SimpleNamespace(description="x")


def browsing(low=0, high=100, matched=0, records=None, page=None, **fields):
    """Return the state of a browser whose page has one record and covers these of a partition's 100 offsets."""
    progress = ScanProgress(high - low, 100, high - low if records is None else records, matched)
    shown = RecordPage([None], {0: low}, {0: high}, {0: Range(0, 100)}, progress)._replace(**page or {})
    empty = dict.fromkeys(("terms", "error", "partition", "search_fault", "notice", "binary_warning", "masks", "items"))
    idle = dict.fromkeys(("is_running", "is_following", "is_searching"), False)
    return SimpleNamespace(**empty | idle | {"page": shown, "no_match_notes": list} | fields)


@pytest.mark.parametrize(
    ("state", "title"),
    [
        (browsing(), "all 100 records in 1 partition"),
        (browsing(records=60), "all 100 offsets in 1 partition"),
        (browsing(60, partition=0, page={"is_full": True}), "newest 40 of 100 records from offset 60 in partition 0"),
        (browsing(0, 40, page={"offline": (1,)}), "oldest 40 of 100 records in 1 of 2 partitions"),
        (browsing(20, 60), "40 of 100 records from offset 20 in 1 partition"),
        (
            browsing(60, page={"start": Position(PositionKind.OFFSET, 60)}),
            "40 of 100 records from offset 60 in 1 partition",
        ),
        (
            browsing(60, page={"start": Position(PositionKind.TIME, 0)}),
            "40 of 100 records from 1970-01-01T00:00Z in 1 partition",
        ),
        (browsing(60, terms=SEARCH), "searched newest 40 of 100 records from offset 60 in 1 partition"),
        (
            browsing(60, terms=SEARCH, is_searching=True),
            "searching: newest 40 of 100 records from offset 60 in 1 partition",
        ),
        (browsing(terms=SEARCH, page={"low": {0: 60}}), "searched all 100 records in 1 partition"),
    ],
)
def test_the_title_never_claims_more_than_was_read(state, title):
    assert range_titles(state)[0] == title


@pytest.mark.parametrize(
    ("state", "arrived", "keys"),
    [
        (browsing(), 0, ""),
        (browsing(), 5, "f"),
        (browsing(60), 0, "O"),
        (browsing(60), 5, "fO"),
        (browsing(0, 40), 0, "N"),
        (browsing(0, 40), 5, "fN"),
        (browsing(20, 60), 0, "ON"),
        (browsing(60, is_running=True), 0, "x"),
        (browsing(60, is_running=True, is_following=True), 0, "f"),
        (browsing(error=OperationFailed("no")), 0, "r"),
        (browsing(60, search_fault="unclosed quote"), 0, ""),
        (browsing(terms=SEARCH), 0, ""),
        (browsing(60, matched=9, terms=SEARCH), 0, "O*"),
        (browsing(60, terms=SEARCH, is_running=True, is_following=True, is_searching=True), 0, "x"),
    ],
)
def test_the_status_names_the_keys_that_reach_the_rest(state, arrived, keys):
    assert "".join(re.findall(r"(?:press|,) ([fxrON*])(?= |$)", " ".join(status_parts(state, arrived)))) == keys


def test_the_status_names_what_is_hidden_from_a_page():
    assert status_parts(browsing()) == ["all records"]
    page = {"offline": (1,), "progress": ScanProgress(100, 100, 100, 0, 3, "binary")}
    status = "; ".join(status_parts(browsing(page=page, masks=["value:$.pin"])))
    assert all(part in status for part in ("1 offline", "all readable", "3 records not examined", "value:$.pin"))


@pytest.mark.parametrize(
    ("page", "has_rest"), [({}, False), ({"progress": ScanProgress(40)}, True), ({"held": {}}, True)]
)
def test_a_search_without_a_match_offers_the_records_that_it_has_not_read(page, has_rest):
    assert ("press *" in no_match_text(browsing(terms=SEARCH, page=page))) is has_rest
