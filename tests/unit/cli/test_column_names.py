"""A column has one name in --columns, --sort, --filter, CSV and the dashboard."""

from __future__ import annotations

import csv
import io

import pytest
from support.shared.listings import LISTINGS, Maker

from logctl.admin.command_nesting import unnested
from logctl.admin.lag.listing import SUMMARY
from logctl.admin.listings.listing import View
from logctl.admin.listings.selection import all_columns
from logctl.admin.topics.usage_listing import USAGE_COLUMNS
from logctl.cli.shell.output import Format, Layout, laid_out, lay_out
from logctl.tui.data.store import ReadingStore
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS


def made_view(words: str) -> View:
    """Return a view of two items, of which the second has no rows."""
    listing = LISTINGS[words]
    items = [Maker("one").make(listing.item), Maker("two").make(listing.item)]
    if listing.nested is not None:
        items[1][listing.nested.field] = []
    return listing.view(items)


def csv_rows(view: View, *columns: str) -> list[list[str]]:
    return list(csv.reader(io.StringIO(laid_out(view, Layout(Format.CSV, columns=columns)))))


@pytest.mark.parametrize("words", LISTINGS)
def test_every_csv_header_is_a_name_for_columns_sort_and_filter(words: str) -> None:
    view = made_view(words)
    rows = csv_rows(view)
    headers = rows[0]
    assert csv_rows(view, *reversed(headers)) == [row[::-1] for row in rows]
    table = laid_out(view, Layout(columns=tuple(headers)))
    assert table.splitlines()[0].lower().replace("-", "_").split() == headers
    for header in headers:
        laid_out(view, Layout(Format.CSV, columns=(header,), sort=header, terms=f"{header}!=x"))


def test_a_column_of_the_items_makes_one_table_without_headlines() -> None:
    view = made_view("group lag")
    one, two = view.items
    one["partitions"] *= 2
    topic = one["partitions"][0]["topic"]

    def table(*columns: str) -> list[list[str]]:
        return [line.split() for line in laid_out(view, Layout(columns=columns, headers=False)).splitlines()]

    assert table("topic", "group") == [[topic, one["name"]], [topic, one["name"]], ["-", two["name"]]]
    assert table("group") == [[one["name"]], [two["name"]]]


def test_csv_begins_with_the_name_of_the_item_unless_the_name_is_placed() -> None:
    view = made_view("group lag")
    assert csv_rows(view, "topic", "lag")[0] == csv_rows(view, "group", "topic", "lag")[0] == ["group", "topic", "lag"]


@pytest.mark.parametrize("form", [Format.JSON, Format.YAML, Format.NAME])
def test_a_format_without_columns_keeps_its_output_and_warns(form: Format, capsys) -> None:
    lay_out(made_view("topic list"), Layout(form))
    whole = capsys.readouterr()
    lay_out(made_view("topic list"), Layout(form, columns=("name",)))
    chosen = capsys.readouterr()
    assert (chosen.out, whole.err) == (whole.out, "")
    assert f"warning: --columns has no effect with -o {form.value}" in chosen.err


FURTHER_LISTINGS = {
    "topics": ("topic size", "group lag", "partition list", "cluster clients"),
    "partitions": ("topic size", "group lag"),
    "brokers": ("node describe", "cluster clients"),
    "transactions": ("txn describe",),
    "compaction": ("topic size", "compact status"),
    "groups": ("group list",),
}
"""The commands that list the figures which a view shows besides those of its own command."""
ONLY_IN_DASHBOARD = {
    **dict.fromkeys(("overview", "causes", "muted", "ended"), "CAUSE DETAIL REMEDY"),
    "partitions": "MOVING",
    "topic-acls": "APPLIES-TO",
    "brokers": "DISK OUT-OF-SYNC SIZE-SKEW LEADER-SKEW",
    "reassignments": "DONE",
    "compaction": "OFFSETS UNCOMPACTED POLICY DIRTY-RATIO MIN-LAG MAX-LAG TOMBSTONES SEGMENT-AGE SEGMENT-SIZE",
    "groups": "TREND",
    "contexts": "SHOWN",
}
"""The titles of facts for which the shell has no column."""
FURTHER_COLUMNS = {"topics": USAGE_COLUMNS, "idle": USAGE_COLUMNS, "groups": SUMMARY}
"""The columns that --usage, --idle and --summary add."""


@pytest.mark.parametrize("name", VIEWS)
def test_a_view_of_the_dashboard_has_the_titles_of_the_shell(name: str) -> None:
    kind = view_class(name)
    view = kind(ReadingStore(), "x" if kind.needs or name == "configs" else "")
    typed = unnested(view.command().split()[1:])
    own = [words for words in LISTINGS if (path := unnested(words.split())) == typed[: len(path)]]
    assert own or not view.command()
    listings = [LISTINGS[words] for words in (*own, *FURTHER_LISTINGS.get(name, ()))]
    columns = [column for listing in listings for column in all_columns(listing.view([]))]
    titles = {column.title for column in (*columns, *FURTHER_COLUMNS.get(name, ()))}
    if own:
        assert {column.title for column in view.columns()} - titles <= set(ONLY_IN_DASHBOARD.get(name, "").split())
