"""Decoded strings match by their text, named days are dates, and an empty result names the fields that it missed."""

import json

import pytest

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.search.matching import parse_search
from logctl.admin.records.search.selection import RecordSelection
from logctl.common.times import parse_time_ms
from logctl.wire.records import Record

NOON_MS = parse_time_ms("2026-03-01T12:00Z")


def selection_of(search, **forms):
    return RecordSelection(RecordReading(ClusterTarget(), ConnectionSettings(()), DecodingChoice(forms)), search=search)


@pytest.mark.parametrize(("form", "stored"), [("msgpack", b"\xa3c-1"), ("cbor", b"\x63c-1")])
def test_a_decoded_string_matches_by_its_text_and_by_its_json(form, stored):
    matching = ["key=c-1", "key=c-*", "key==c-1", "key~^c-1$", "value=c-1", """key='"c-1"'""", "key!=d", "re:^c-1$"]
    found = [
        search
        for search in (*matching, "key!=c-1", "key=c")
        if selection_of(search, key=form, value=form).selected("t", Record(0, 0, stored, stored, ()))
    ]
    assert found == matching


def test_stored_quotes_remain_part_of_a_plain_key():
    assert selection_of("key=c-1").selected("t", Record(0, 0, b'"c-1"', b"", ())) is None


@pytest.mark.parametrize(
    ("text", "meant"),
    [("today", "2026-03-01"), ("yesterday", "2026-02-28"), ("yesterday 14:00+01:00", "2026-02-28T13:00")],
)
def test_a_named_day_is_a_date_in_utc(text, meant):
    assert parse_time_ms(text, present_ms=NOON_MS) == parse_time_ms(meant)


def test_a_search_reads_a_named_day_as_a_whole_day():
    assert parse_search("$.due <= yesterday", now_ms=NOON_MS).description == "$.due < 2026-03-01T00:00:00Z"


@pytest.mark.parametrize(
    ("search", "advice"),
    [
        ("$.sku = x", "none of 2 sampled records has the field $.sku (similar: $.items[*].sku)"),
        ("header:Trace=2", "none of 2 sampled records has the header Trace (similar: trace)"),
        ("$.items[*].sku = x", ""),
        ("header:trace=2", ""),
    ],
)
def test_an_empty_result_names_a_missing_field(search, advice):
    selection = selection_of(search)
    for value in (b'{"n":1}', b'{"items":[{"sku":"a"}]}'):
        assert selection.selected("t", Record(0, 0, None, value, (("trace", b"1"),))) is None
    assert selection.no_match_advice() == advice


def test_the_sample_reaches_the_end_of_a_long_search():
    selection = selection_of("$.late = 2")
    for offset in range(5000):
        selection.selected("t", Record(offset, 0, None, b'{"late":1}' if offset > 4500 else b"{}", ()))
    assert selection.no_match_advice() == ""


def matches(search, document):
    selection = RecordSelection(selection_of("x").reading, search=search, now_ms=NOON_MS)
    return selection.selected("t", Record(0, 0, None, json.dumps(document).encode(), ())) is not None


@pytest.mark.parametrize("search", ["Müller", "re:Müller", "$.payload ~ Müller", "value~Müller", "$.payload=*Müller*"])
def test_a_text_is_found_in_escaped_json_inside_json(search):
    assert matches(search, {"payload": json.dumps({"name": "Zoë Müller"})})
    assert not matches(search, {"payload": json.dumps({"name": "Zoë Möller"})})


@pytest.mark.parametrize("stored", ["2026-03-01T12:00:00.123456+00:00", "2026-03-01T13:00:00.123+01:00", NOON_MS + 123])
def test_a_field_equals_a_time_in_any_spelling_and_lies_in_its_day(stored):
    same, other = ("2026-03-01T12:00:00.123456Z", "2026-03-01", "today"), ("2026-03-01T12:00:00.5Z", "yesterday")
    for sign, expected in (("=", same), ("!=", other)):
        assert tuple(time for time in (*same, *other) if matches(f"$.at {sign} {time}", {"at": stored})) == expected
    assert matches("$.at = today", {"at": "today"})
    assert not matches("$.at = today", {"at": "open"})


def test_a_field_of_a_small_topic_behind_a_large_topic_is_not_called_missing():
    selection = selection_of("$.payer = nobody")
    for topic, count, value in (("orders", 1000, b'{"customer": 1}'), ("payments", 2, b'{"payer": 1}')):
        for offset in range(count):
            selection.selected(topic, Record(offset, 0, None, value, ()))
    assert selection.no_match_advice() == ""


@pytest.mark.parametrize(
    ("search", "has_matches", "meant"),
    [('"id": 13', True, "$..id = 13"), ('"state":"NEW"', False, '$..state = "NEW"'), ('"state":"NEW"', True, None)],
)
def test_a_field_that_is_searched_as_text_names_its_comparison(search, has_matches, meant):
    notes = selection_of(search).result_notes(has_matches)
    assert [note.rpartition("search for ")[2] for note in notes] == ([meant] if meant else [])


@pytest.mark.parametrize(
    "search", ["$.state = 1", "$.state != 1", "$.state = paid", "$.state = PAID", "$.state = LOST"]
)
def test_a_comparison_with_a_number_or_another_case_names_the_symbols(search):
    selection = selection_of(search)
    for value in (b'{"state":"OPEN"}', b'{"state":"PAID"}'):
        selection.selected("t", Record(0, 0, None, value, ()))
    expected = [] if search[-1].isupper() else ["the sampled values of $.state are OPEN, PAID"]
    assert selection.result_notes(True) == expected
