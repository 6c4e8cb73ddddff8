"""The table: rows, filters, marks, sorting, widths and hostile text, without a cluster."""

from __future__ import annotations

import asyncio
import random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from rich.cells import cell_len
from textual.app import App

from logctl.admin.listings.columns import count, plain, size
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import NOT_READ
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.widgets.columns import aligned, all_listed, figure, fitted, short_cells
from logctl.tui.widgets.table import ItemTable

LISTED = (plain("NAME", "name"), plain("STATE", "state", spare=1), count("LAG", "lag"), size("SIZE", "size"))
COLUMNS = all_listed(LISTED)


def item(name, state="ok", lag=0, size=0):
    return {"name": name, "state": state, "lag": lag, "size": size}


ITEMS = [item("pay", "empty", 5, 3 << 20), item("orders", lag=2000), item("Payments-test", lag=None, size=100)]


@pytest.mark.slow
@given(st.text(max_size=30), st.integers(1, 40), st.booleans())
def test_a_cell_fills_its_width(text, width, number):
    assert cell_len(aligned(neutral(text), width, number)) == width


def test_a_narrow_window_leaves_out_what_is_spare_and_never_cuts_numbers():
    needed = {"NAME": 60, "STATE": 5, "LAG": 9, "SIZE": 9}
    kept, widths = fitted(COLUMNS, needed, 40)
    assert [column.title for column in kept] == ["NAME", "LAG", "SIZE"]
    assert widths == [18, 9, 9]


def test_a_name_gets_its_room_before_a_spare_column():
    kept, widths = fitted(COLUMNS, {"NAME": 48, "STATE": 10, "LAG": 9, "SIZE": 9}, 78)
    assert ([column.title for column in kept], widths[0]) == (["NAME", "LAG", "SIZE"], 48)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_distinct_names_give_distinct_cells(seed):
    chance = random.Random(seed)
    words = ["prod", "eu-west-1", "v1", "v2", "a", "aa", "a" * 14, "orders", "日本語", "…", "~1", "x y"]
    for _ in range(100):
        stem = chance.choices(words, k=chance.randint(1, 8))
        variants = ([chance.choice(words) if chance.random() < 0.2 else word for word in stem] for _ in range(30))
        names = list({chance.choice([".", ".", "-", ""]).join(variant) for variant in variants})
        width = chance.randint(6, 40)
        for column in COLUMNS[:2]:
            forms = short_cells(column, names, width)
            assert all(cell_len(forms.get(name, name)) <= width for name in names)
            assert len({aligned(forms.get(name, name), width, False) for name in names}) == len(names)


class TableApp(App[None]):
    CSS_PATH = "../../../logctl/tui/theme.tcss"

    def compose(self):
        yield ItemTable(COLUMNS)


def shown_after(act, items=ITEMS, size=(60, 8)):
    """The lines of the table after `act(table)`, and the table."""

    async def run():
        app = TableApp()
        async with app.run_test(size=size) as pilot:
            table = app.query_one(ItemTable)
            table.show(items)
            await pilot.pause()
            act(table)
            await pilot.pause()
            return [table.render_line(y).text for y in range(size[1])], table

    return asyncio.run(run())


def test_a_filter_wants_the_figures_of_all_rows_and_counts_those_that_were_read():
    store = ReadingStore()
    store.put(Reading("figures", ReadItems([{"name": "pay", "records": 0}])))
    records = figure(count("RECORDS", "records"), store, "figures", missing=NOT_READ)

    def act(table):
        table.show(ITEMS, [*COLUMNS, records])
        assert table.coverage == ({}, "")
        table.filter("!records>0")

    _, table = shown_after(act)
    assert table.shown == ITEMS[:1]
    assert table.coverage == ({"figures": ["pay", "orders", "Payments-test"]}, "RECORDS read for 1 of 3")


def test_the_cursor_stays_on_its_item():
    def act(table):
        table.go_to_name("orders")
        table.show([item("new"), *ITEMS])
        table.sort("LAG", descending=True)

    lines, table = shown_after(act)
    assert table.current["name"] == "orders"
    assert [line.split()[0] for line in lines[1:5]] == ["orders", "pay", "new", "Payments-test"]


@pytest.mark.parametrize(("is_loading", "selected"), [(True, "new"), (False, "pay")])
def test_a_cursor_that_was_never_moved_stays_on_its_item_once_the_rows_are_loaded(is_loading, selected):
    def act(table):
        table.is_loading = is_loading
        table.show([item("new"), *ITEMS])

    lines, table = shown_after(act)
    assert table.current["name"] == selected
    assert lines[1].split()[0] == "new"


@pytest.mark.parametrize(
    ("is_moved", "notice_s", "left"), [(False, 1e9, ITEMS[1]), (True, 1e9, None), (False, 0, None)]
)
def test_the_item_that_has_just_vanished_under_the_cursor_is_reported_once(monkeypatch, is_moved, notice_s, left):
    monkeypatch.setattr("logctl.tui.widgets.table._NOTICE_S", notice_s)

    def act(table):
        table.go_to_name("orders")
        table.show(ITEMS[::2])
        if is_moved:
            table.move(-1)

    _, table = shown_after(act)
    assert [table.take_left_item(), table.take_left_item()] == [left, None]


def test_marks_stay_on_their_items_and_gone_ones_do_not_count():
    def act(table):
        table.mark(["pay", "orders"])
        table.show(ITEMS[1:])

    lines, table = shown_after(act)
    assert lines[1].startswith("*orders")
    assert [one["name"] for one in table.chosen] == ["orders"]
    assert table.marks == 1


LONG = [item(f"prod.eu-west-1.checkout.{kind}-events.enriched.v2") for kind in ("order", "refund")]


def test_long_names_lose_what_they_share():
    lines, _ = shown_after(lambda table: None, LONG, size=(36, 8))
    assert ["order-" in lines[1], "refund-" in lines[2], "checkout" in lines[1]] == [True, True, False]


def test_a_tree_folds_shared_prefixes_and_a_folder_is_no_item():
    def act(table):
        table.show_as_tree(is_tree=True)
        table.move(1)
        assert (table.current, table.chosen, table.row_count) == (None, [], 2)
        table.mark()
        table.go_to_name(LONG[1]["name"])

    lines, table = shown_after(act, [item("audit"), *LONG], size=(70, 8))
    assert [line[1:32].rstrip() for line in lines[1:5]] == [
        "audit", "▾ prod.eu-west-1.checkout. (2)", "  order-events.enriched.v2", "  refund-events.enriched.v2",
    ]  # fmt: skip
    assert (table.current, table.chosen, table.shown) == (LONG[1], LONG, [item("audit"), *LONG])


def test_text_from_a_cluster_is_shown_as_text():
    hostile = ["[bold red]markup[/]", "\x1b[2J\x1b]52;c;aGk=\x07", "日本語の話題", "e\u0301tude", "a\u202egnp", "a\tb"]
    lines, _ = shown_after(lambda table: None, [item(name) for name in hostile], size=(70, 8))
    assert lines[1].startswith(" [bold red]markup[/]")
    assert "\\x1b[2J\\x1b]52;c;aGk=\\x07" in lines[2]
    assert "\\u202e" in lines[5]
    assert "\x1b" not in "".join(lines)
    assert {cell_len(line) for line in lines} == {70}


def test_a_hidden_column_is_shown_while_it_filters():
    def act(table):
        table.hidden_columns = all_listed([count("BEHIND", "lag", spare=9)])
        table.filter("behind>0")

    assert "BEHIND" in shown_after(act, size=(30, 8))[0][0]
