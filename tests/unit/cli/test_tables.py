"""Tables in narrow terminals: what gives way, and in which order."""

from __future__ import annotations

from hypothesis import example, given
from hypothesis import strategies as st

from logctl.admin.listings.columns import DETAIL, USEFUL, Column, plain
from logctl.admin.listings.tables import drawn, fitted

NAME, SIZE = plain("NAME", "name"), plain("SIZE", "size", number=True)
STATE, RACK = plain("STATE", "state", spare=USEFUL), plain("RACK", "rack", spare=DETAIL)
REASON = plain("REASON", "reason", prose=True)


def lines(columns: list[Column], rows: list[list[str]], width: int) -> list[str]:
    table = fitted(columns, rows, width)
    return drawn(table.columns, [table.titles, *table.rows]).splitlines()


def test_what_fits_stays_as_it_is() -> None:
    assert lines([NAME, SIZE], [["orders", "12"]], 12) == ["NAME    SIZE", "orders    12"]


def test_columns_are_left_out_by_priority_and_named() -> None:
    columns, row = [NAME, RACK, SIZE, STATE], ["orders", "west", "12", "running"]
    table = fitted(columns, [row], 22)
    assert (table.columns, table.left_out) == ([NAME, SIZE, STATE], ["RACK"])
    assert fitted(columns, [row], 14).left_out == ["RACK", "STATE"]
    assert fitted(columns, [row], 14, whole=True).left_out == []


def test_shortened_names_lose_what_they_share() -> None:
    rows = [["payments.eu-west-1.orders.retry-5m", "1"], ["payments.eu-west-1.orders.retry-30m", "2"]]
    assert lines([NAME, SIZE], rows, 30) == [
        "NAME                 SIZE",
        "payments.…retry-5m      1",
        "payments.…retry-30m     2",
    ]


def test_names_that_would_look_the_same_are_wrapped() -> None:
    rows = [[f"{'a' * 12}{first}{'a' * 12}{second}{'a' * 12}"] for first in "xy" for second in "xy"]
    assert ["".join(cell.split()) for [cell] in fitted([NAME], rows, 12).rows] == [name for [name] in rows]


def test_spare_columns_give_way_to_a_long_name() -> None:
    name = "prod.eu-west-1.checkout.order-events.enriched.v2"
    table = fitted([NAME, RACK, STATE], [[name, "r" * 20, "s" * 20]], 80)
    assert (table.rows[0][0], table.left_out) == (name, ["RACK"])


def test_sentences_are_wrapped_before_any_column_is_left_out() -> None:
    rows = [["orders", "no member reads it, and nine records wait", "west"]]
    assert lines([NAME, REASON, RACK], rows, 44) == [
        "NAME    REASON                        RACK",
        "orders  no member reads it, and nine  west",
        "        records wait",
    ]


def test_a_long_title_takes_two_lines_instead_of_room() -> None:
    wide = plain("PATTERN-TYPE", "type")
    assert lines([NAME, wide], [["orders", "prefixed"]], 17) == ["NAME    PATTERN-", "        TYPE", "orders  prefixed"]


def test_numbers_are_never_cut() -> None:
    assert lines([NAME, SIZE], [["x" * 40, "1234567890123"]], 20)[1].endswith("1234567890123")


def rows_of(letters):
    return st.lists(st.tuples(*[st.text(letters, max_size=5)] * 3), min_size=1, max_size=4)


@given(st.lists(st.sampled_from([NAME, SIZE]), min_size=1, max_size=3), rows_of("a1.%s- ") | rows_of("a 注🙂\u0301\n"))
@example([NAME, SIZE], [("注文", "1"), ("a", "12")])
@example([NAME, SIZE], [(" a", "1 "), ("", "")])
@example([NAME], [("a",), ("",)])
def test_a_table_of_a_long_listing_looks_as_tabulate_draws_it(columns, rows) -> None:
    rows = [row[: len(columns)] for row in rows]
    assert drawn(columns, rows, earlier_rows=10_000) == drawn(columns, rows)
