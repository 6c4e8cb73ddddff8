"""Sorts and filters of the shell and of the dashboard's tables agree with the JSON of each listing."""

from __future__ import annotations

import csv
import json
import operator
import random
import re
from contextlib import suppress
from functools import reduce

import pytest
from support.shared.listings import LISTINGS, Maker

from logctl.admin.lag.listing import LAG, SUMMARY
from logctl.admin.listings.columns import Column, count, duration, moment, plain, size
from logctl.admin.listings.filters import RowFilter
from logctl.admin.listings.listing import View
from logctl.admin.listings.order import in_order
from logctl.admin.listings.units import iso_time
from logctl.admin.topics.listing import BYTES_IN, REMOTE_SIZES
from logctl.admin.topics.usage_listing import USAGE_COLUMNS
from logctl.cli.shell.output import Format, Layout, laid_out, selected
from logctl.common.errors import UsageError
from logctl.tui.data.store import ReadingStore
from logctl.tui.panes.parts import relative_bars
from logctl.tui.screens.readers import ReadersView, reader_item
from logctl.tui.widgets.columns import listed

ALL = {
    **{words: listing for words, listing in LISTINGS.items() if not words.endswith(" ls")},
    "group lag --summary": LAG._replace(columns=SUMMARY, nested=None),
    "topic list --usage": LISTINGS["topic list"]._replace(columns=USAGE_COLUMNS),
    "topic size --watch": LISTINGS["topic size"]._replace(columns=(BYTES_IN, *REMOTE_SIZES)),
}
SIGNS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}
NUMBERS = (1, 9, 10, 60, 100, 999, 1000, 1024, 90_000, 2_000_000)


def leaves(row, path=()):
    for name, value in row.items():
        yield from leaves(value, (*path, name)) if isinstance(value, dict) else [((*path, name), value)]


def with_value(row, path, value):
    return {**row, path[0]: with_value(row[path[0]], path[1:], value) if path[1:] else value}


def exact(row):
    """Return the row without the flags that make its figures lower bounds."""
    return {name: name == "complete" if value is True else value for name, value in row.items()}


def shown_field(column, row):
    """Return the path of the JSON field that the cell shows, judged by the cell alone; None if there are several."""
    cell = column.cell(row)
    if isinstance(cell, str) and (texts := [path for path, value in leaves(row) if value == cell]):
        return texts[0] if len(texts) == 1 and column.value is None and cell.startswith("text") else None
    numbers = [path for path, value in leaves(row) if type(value) in (int, float)]
    paths = [path for path in numbers if column.cell(with_value(row, path, 7)) != cell]
    return paths[0] if len(paths) == 1 and "text" not in str(cell) else None


def operand(column, row, path, value):
    """Write the value with a unit of the kind that the cell shows."""
    cell = str(column.cell(with_value(row, path, 5000)))
    if cell.endswith(("Z", " ago")):
        return iso_time(value)
    if cell.endswith("%"):
        return f"{value if cell == '5000%' else value * 100}%"
    return f"{value / 1000}kB" if "KiB" in cell else f"{value}ms" if re.search(r" m?s$", cell) else str(value)


def check_column(listing, column, chance):
    item = exact(Maker().make(listing.item))
    field = listing.nested.field if listing.nested and column not in listing.nested.item_columns else None
    row = exact(item[field][0]) if field else item
    if (path := shown_field(column, row)) is None:
        return
    is_text = isinstance(reduce(operator.getitem, path, row), str)
    values = chance.choices(["ant", "bee", "cat", "dog"] if is_text else NUMBERS, k=6)
    known, limit = values.copy(), values[0]
    with suppress(TypeError):
        if not is_text and column.cell(with_value(row, path, None)) in (None, "-"):
            values.insert(chance.randrange(6), None)
    rows = [with_value(row, path, value) for value in values]
    view, of_table = listing.view([{**item, field: [row]} for row in rows] if field else rows), listed(column)

    def values_of(rows):
        return [reduce(operator.getitem, path, row) for row in rows]

    def in_json(**options):
        items = selected(view, Layout(Format.JSON, **options)).document()[listing.noun]
        return values_of([item[field][0] for item in items] if field else items)

    for descending in (False, True):
        expected = sorted(known, reverse=descending) + [None] * values.count(None)
        assert in_json(sort="-" * descending + column.title) == expected, column.title
        assert values_of(in_order(rows, of_table.rank or of_table.value, descending)) == expected, column.title
    written = limit if is_text else operand(column, row, path, limit)
    for sign in ("=", "!=") if is_text else SIGNS:
        is_negated = chance.random() < 0.5
        term = f"{'!' * is_negated}{column.title.lower()}{sign}{written}"
        expected = [value for value in known if SIGNS[sign](value, limit) != is_negated]
        assert in_json(terms=term) == expected, term
        assert values_of(RowFilter(term, [of_table.for_filter()]).select(rows)[0]) == expected, term


@pytest.mark.slow
@pytest.mark.parametrize("words", ALL)
def test_sorts_and_filters_agree_with_the_json(words):
    listing, chance = ALL[words], random.Random(words)
    nested = listing.nested
    for column in (*listing.columns, *((*nested.item_columns, *nested.last_columns) if nested else ())):
        check_column(listing, column, chance)


COLUMNS = (
    plain("NAME", "name"),
    plain("STATE", "state"),
    count("LAG", "lag")._replace(is_minimum=lambda row: row["name"] == "partly"),
    size("SIZE", "size"),
    duration("AGE", "size"),
    moment("AT", "size"),
)
ROWS = [
    {"name": "pay", "state": "empty", "lag": 0, "size": 1_000_001},
    {"name": "orders", "state": "ok", "lag": 2000, "size": 0},
    {"name": "Pay-test", "state": None, "lag": None, "size": 100},
    {"name": "partly", "state": "…", "lag": 0, "size": None},
]


@pytest.mark.parametrize(
    ("text", "names", "undecided"),
    [
        ("PAY", "pay Pay-test", 0),
        ("pay !test", "pay", 0),
        ("p?y", "pay", 0),
        ("!PA*", "orders", 0),
        ("*der", "", 0),
        ("empty", "pay", 0),
        ("re:^o.*s$", "orders", 0),
        ("state=emp", "pay", 1),
        ("!state=ok", "pay Pay-test", 1),
        ("lag=0", "pay", 2),
        ("!lag>0", "pay", 2),
        ("lag=0 size>100", "pay", 1),
        ("lag>=0", "pay orders partly", 1),
        ("lag=2,000 lag=2k", "orders", 2),
        ("lag=-", "Pay-test", 0),
        ("size>1MB size<1MiB", "pay", 1),
        ("size>1m", "", 1),
        ("age>1m", "pay", 1),
        ("ord lag> !lag= !", "orders", 0),
        ("a=b", "", 0),
    ],
)
def test_a_filter_keeps(text, names, undecided):
    rows, left_out = RowFilter(text, COLUMNS, is_lenient=True).select(ROWS)
    assert ([row["name"] for row in rows], left_out) == (names.split(), undecided)


@pytest.mark.parametrize(
    "text", ["re:(", "lag>many", "size>1h", "lag>5m", "lag=1MB", "age>5", "at>7d", "!lga=0", "lag>", "lag > 5"]
)
def test_a_filter_that_cannot_be_read_is_refused(text):
    with pytest.raises(UsageError):
        RowFilter(text, COLUMNS)


def lag_view(**lags):
    group = exact(Maker().make(LAG.item))
    [row] = group["partitions"]
    return LAG.view([{**group, "name": name, "partitions": [{**row, "lag": n} for n in lags[name]]} for name in lags])


def test_the_rows_of_all_items_are_sorted_together():
    view = lag_view(a=[], b=[0, 10], c=[5, 25])
    rows = csv.DictReader(laid_out(view, Layout(Format.CSV, sort="-lag")).splitlines())
    assert [row["group"] + row["lag"] for row in rows] == ["c25", "b10", "c5", "b0", "a"]
    assert laid_out(view, Layout(Format.NAME, sort="-lag")).split() == ["c", "b", "a"]


def test_a_filter_on_rows_does_not_name_whole_items():
    view = lag_view(a=[0, 90], b=[5])
    [group] = json.loads(laid_out(view, Layout(Format.JSON, terms="lag=0")))["groups"]
    assert [row["lag"] for row in group["partitions"]] == [0]
    with pytest.raises(UsageError):
        laid_out(view, Layout(Format.NAME, terms="lag=0"))


def test_partitions_are_sorted_by_number():
    view = View("partitions", [{"name": name} for name in ("a1:0", "a:10", "a:2")], [plain("PARTITION", "name")])
    assert laid_out(view, Layout(Format.NAME, sort="partition")).split() == ["a:2", "a:10", "a1:0"]


def test_no_retention_limit_is_the_longest():
    limits = {"forever": ("delete", -1), "hour": ("delete", 3_600_000), "compacted": ("compact", 1)}
    topics = [{"name": name, "usage": {"cleanup_policy": a, "retention_ms": b}} for name, (a, b) in limits.items()]
    assert laid_out(View("topics", topics, USAGE_COLUMNS), Layout(Format.NAME, terms="retention<1d")) == "hour\n"
    rows = laid_out(View("topics", topics, USAGE_COLUMNS[3:4]), Layout(Format.CSV)).split()
    assert rows[1:] == ["-1", "3600000", "-1"]


def test_an_unknown_column_is_text_if_a_row_contains_the_term():
    rows = [{"name": "user=alice"}, {"name": "user=bob"}]
    assert RowFilter("!user=alice", COLUMNS, rows=rows).select(rows) == (rows[1:], 0)


@pytest.mark.parametrize(("term", "name"), [("=0", "unread"), ("=none", "unread"), (">0", "read"), ("=0-app", "read")])
def test_readers_are_compared_by_number_and_searched_by_name(term, name):
    found = {"unread": [], "read": [{"group": "0-app", "running": True}], "unchecked": []}
    topics = [{"name": n, "usage": {"readers": found[n], "readers_complete": n != "unchecked"}} for n in found]
    assert laid_out(View("topics", topics, USAGE_COLUMNS), Layout(Format.NAME, terms=f"readers{term}")) == f"{name}\n"


@pytest.mark.parametrize(("end", "text"), [(None, "0+"), (40, "0+"), (0, "0")])
def test_a_readers_lag_without_a_partition_is_a_lower_bound(end, text):
    [group] = lag_view(a=[0, None]).items
    group["partitions"][1].update(start=0, log_end=end)
    row = reader_item(group, group["partitions"][0]["topic"])
    [column] = (column for column in ReadersView(ReadingStore(), "t").columns() if column.title == "LAG")
    assert column.text(row) == text
    assert text in relative_bars("LAG", [row], "lag", str)[0].text(row).split()
    assert RowFilter("lag=0", [column.for_filter()]).select([row]) == (([row], 0) if text == "0" else ([], 1))


@pytest.mark.parametrize(("text", "kept"), [("billing", [0]), ("*BILLING", [0]), ("!billing", [1, 2])])
def test_plain_text_is_found_in_a_computed_column(text, kept):
    rows = [{"client": "billing"}, {"client": "shipping"}, {"client": None}]
    column = Column("WHAT", lambda row: row["client"] and f"change the quota of {row['client']}")
    assert RowFilter(text, [column]).select(rows) == ([rows[index] for index in kept], 0)
