"""A search says what it could not see: binary parts, masked parts, and fields that no record has."""

import pytest

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records.reading import RecordReading
from logctl.admin.records.search.filters import Filters
from logctl.admin.records.search.selection import RecordSelection, UnexaminedRecords
from logctl.wire.records import Record

BINARY = b"\xff\x01\x02"
MASKS = "key value:$.pin header:token"


def searched(search, *records, masks="", **filters):
    target = ClusterTarget(properties=(f"logctl.mask={masks}",) if masks else ())
    selection = RecordSelection(RecordReading(target, ConnectionSettings(())), Filters(**filters), search)
    for offset, (key, value, *headers) in enumerate(records):
        selection.selected("t", Record(offset, 0, key, value, tuple(headers)))
    return selection


@pytest.mark.parametrize(
    ("search", "expected"),
    [("key=a", True), ("key=a or key:$.id=1", True), ("key=a and $.n=1", False), ("key=a and word", False)],
)
def test_only_filters_of_keys_alone_keep_the_records_of_a_key_together(search, expected):
    assert searched(search).is_by_key == expected


@pytest.mark.parametrize(
    ("search", "record", "part"),
    [
        ("word", (None, BINARY), "values"),
        ("key=a", (BINARY, b"text"), "keys"),
        ("key=a", (b"b", BINARY), None),
        ("header:h=a", (None, b"text", ("h", BINARY)), "h"),
        ("header:h=a", (None, BINARY, ("h", b"text"), ("other", BINARY)), None),
        ("header:h=a", (None, None, ("h", None)), None),
        ("header:h", (None, None, ("h", BINARY)), None),
    ],
)
def test_a_binary_part_gets_a_warning_if_a_text_is_sought_in_it(search, record, part):
    finding = searched(search, record).binary_finding
    assert (finding and finding[0].split()[1]) == part


@pytest.mark.parametrize(
    ("search", "rules", "parts"),
    [
        ("word", MASKS, {"key", "value"}),
        ("key=a", "key", {"key"}),
        ("$.pin", "value:$.pin", {"value"}),
        ("header:token=a", "header:token", set()),
        ("header:token", "", set()),
        ("timestamp>2026-01-01", "", set()),
    ],
)
def test_a_search_names_the_masks_of_the_parts_that_it_reads(search, rules, parts):
    assert searched(search, masks=MASKS).mask_note.partition("(")[2].rstrip(")") == rules
    assert searched(search).searched_parts == parts


@pytest.mark.parametrize(
    ("search", "has_matches", "filters", "is_named"),
    [
        ("$.typo=1", False, {}, True),
        ("$.typo=1", False, {"inverted": True}, False),
        ("$.typo=1 or $.n=1", True, {}, False),
        ("not $.typo=1", True, {}, True),
        ("$.n=1 and not ($.typo=1 or word)", True, {}, True),
    ],
)
def test_a_missing_field_is_named_where_it_may_explain_the_result(search, has_matches, filters, is_named):
    notes = searched(search, (None, b'{"n":1}'), **filters).result_notes(has_matches)
    assert any("has the field $.typo" in note for note in notes) == is_named


@pytest.mark.parametrize(
    ("search", "values", "advice"),
    [
        ("key=c", [b"{}"], "such as key:$.id"),
        ("key=*x*", [b"{}"], ""),
        ("key~x", [b"{}"], ""),
        ("key:$.ib=c", [b"{}"], "similar: key:$.id"),
        ("$.a=x", [b'{"a":["x"]}'], "$.a[*]"),
        ("$.a=x", [b'{"a":["x"]}', b'{"a":"y"}'], ""),
        ("$.a>1", [b'{"a":[2]}'], ""),
    ],
)
def test_an_equality_with_an_object_or_a_list_gets_advice(search, values, advice):
    found = searched(search, *((b'{"id":"c"}', value) for value in values)).no_match_advice()
    assert (advice in found, bool(found)) == (True, bool(advice))


@pytest.mark.parametrize(
    ("search", "values", "is_listed"),
    [
        ("$.s=1", ['"OPEN"', "null"], True),
        ("$.s>1", ['"OPEN"'], False),
        ("$.s=1", ['"OPEN"', '"a b"'], False),
        ("$.s=1", ["null"], False),
        ("$.s=1", [f'"S{number}"' for number in range(9)], False),
    ],
)
def test_only_a_few_names_are_listed_as_the_symbols_of_a_field(search, values, is_listed):
    selection = searched(search, *((None, b'{"s":%s}' % value.encode()) for value in values))
    assert bool(selection.result_notes(True)) == is_listed


@pytest.mark.parametrize(("count", "end"), [(3, "offset 2 (bad)"), (5, "offset 2 (bad), and 2 more")])
def test_unexamined_records_are_all_counted_and_the_first_three_named(count, end):
    records = UnexaminedRecords()
    for offset in range(count):
        records.add("t", 0, offset, "bad")
    assert records.sentence().startswith(f"{count} records")
    assert records.sentence().endswith(end)
