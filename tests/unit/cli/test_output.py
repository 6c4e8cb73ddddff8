"""How listings are laid out: columns chosen and sorted, tables cut to the terminal, every format from one view."""

from __future__ import annotations

import csv
import io
import json
import os
import termios
from typing import Annotated, TypedDict

import jsonschema
import pytest

from logctl.admin.listings.columns import Column
from logctl.admin.listings.listing import Listing, Nested
from logctl.admin.listings.schema import schema_of
from logctl.cli.shell.output import Format, Layout, Progress, laid_out, warn
from logctl.common.errors import OperationFailed, UsageError


class Fruit(TypedDict):
    name: str
    weight_g: Annotated[int | None, "null when it was never weighed"]


class Basket(TypedDict):
    name: str
    fruits: list[Fruit]


class Market(TypedDict):
    town: str


FRUITS = Listing(
    "fruits",
    Fruit,
    (
        Column("NAME", lambda fruit: fruit["name"]),
        Column("WEIGHT", lambda fruit: "-" if fruit["weight_g"] is None else f"{fruit['weight_g']} g", number=True,
               value=lambda fruit: fruit["weight_g"]),
        Column("LETTERS", lambda fruit: len(fruit["name"]), number=True, wide=True),
    ),
    also=Market,
)  # fmt: skip
BASKETS = Listing("baskets", Basket, FRUITS.columns, Nested("fruits", "BASKET", lambda item: f"{item['name']}:\n"))
ITEMS: list[Fruit] = [
    {"name": "pear", "weight_g": 178},
    {"name": "quince", "weight_g": None},
    {"name": "apple", "weight_g": 95},
]


def lines(layout: Layout) -> list[str]:
    return laid_out(FRUITS.view(ITEMS, town="Ulm"), layout).splitlines()


def test_a_table_aligns_numbers_to_the_right() -> None:
    assert lines(Layout()) == ["NAME    WEIGHT", "pear     178 g", "quince       -", "apple     95 g"]


def test_wide_and_csv_show_every_column_and_csv_the_values() -> None:
    assert lines(Layout(Format.WIDE))[0].split() == ["NAME", "WEIGHT", "LETTERS"]
    assert lines(Layout(Format.CSV)) == ["name,weight,letters", "pear,178,4", "quince,,6", "apple,95,5"]


def test_columns_are_chosen_by_title_in_any_spelling() -> None:
    assert lines(Layout(columns=("letters", "Name"), headers=False)) == ["4  pear", "6  quince", "5  apple"]


def test_sorting_goes_by_value_and_puts_what_is_unknown_last() -> None:
    assert [line.split()[0] for line in lines(Layout(sort="weight", headers=False))] == ["apple", "pear", "quince"]
    assert [line.split()[0] for line in lines(Layout(sort="-weight", headers=False))] == ["pear", "apple", "quince"]
    assert [line.split()[0] for line in lines(Layout(sort="-name", headers=False))] == ["quince", "pear", "apple"]


@pytest.mark.parametrize("layout", [Layout(columns=("colour",)), Layout(sort="colour")])
def test_a_column_that_there_is_not_is_named_with_those_there_are(layout: Layout) -> None:
    with pytest.raises(UsageError, match="no column 'colour'") as caught:
        laid_out(FRUITS.view(ITEMS), layout)
    assert caught.value.hint == "available columns: name, weight, letters"


def test_items_with_rows_become_blocks_or_flat_csv() -> None:
    view = BASKETS.view([{"name": "left", "fruits": ITEMS[:1]}, {"name": "right", "fruits": ITEMS[1:]}])
    assert laid_out(view, Layout(columns=("name",), headers=False)) == "left:\npear\n\nright:\nquince\napple\n"
    rows = list(csv.reader(io.StringIO(laid_out(view, Layout(Format.CSV, sort="name")))))
    assert [row[:2] for row in rows] == [
        ["basket", "name"], ["right", "apple"], ["left", "pear"], ["right", "quince"],
    ]  # fmt: skip


def test_json_has_the_errors_and_keeps_to_its_schema() -> None:
    error = OperationFailed("fruit fig is rotten", "buy another")
    document = json.loads(laid_out(FRUITS.view(ITEMS, {"fig": error}, town="Ulm"), Layout(Format.JSON)))
    assert document["complete"] is False
    assert document["errors"] == [{"name": "fig", "error": "", "message": "fruit fig is rotten", "hint": "buy another"}]
    schema = schema_of(FRUITS)
    jsonschema.validate(document, schema)
    assert schema["properties"]["fruits"]["items"]["properties"]["weight_g"] == {
        "type": ["integer", "null"],
        "description": "null when it was never weighed",
    }
    document["fruits"][0]["weight_g"] = "heavy"
    with pytest.raises(jsonschema.ValidationError):
        jsonschema.validate(document, schema)


def test_a_progress_line_is_cut_to_the_terminal(monkeypatch) -> None:
    screen, terminal = os.openpty()
    termios.tcsetwinsize(terminal, (24, 10))
    with open(terminal, "w") as stream, open(screen, "rb", buffering=0) as shown:
        monkeypatch.setattr("sys.stderr", stream)
        Progress().show_line("0123456789 and more")
        assert shown.read(100) == b"\r012345678"


def test_a_progress_line_spells_out_control_characters(capsys) -> None:
    Progress().show_line("group \x1b]0;title\x07 is reset")
    assert capsys.readouterr().err.removeprefix("\r").isprintable()


def test_a_warning_gives_each_command_of_a_procedure_a_line(capsys) -> None:
    warn("run: `logctl a.b`, `logctl c` until it ends, `logctl d\ne`. Or run: `logctl f`, `logctl g`")
    assert capsys.readouterr().err.splitlines() == [
        "warning: run:",
        "  `logctl a.b`",
        "  `logctl c` until it ends",
        "  `logctl d\\x0ae`",
        "Or run: `logctl f`, `logctl g`",
    ]
