"""Listings: what a front end shows of a kind of item. Their JSON is a contract (`schema`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import Any, Literal, NamedTuple, TypedDict

from logctl.admin.listings.columns import Column
from logctl.common.errors import LogctlError

ReadOutcome = Literal["ok", "failed", "pending", "differs"]
Picture = Callable[[int, int, bool], Iterable[Iterable[tuple[str, str]]]]
"""Takes a width, a height and whether only ASCII can be shown. Returns rows of texts, each with its role."""


class Nested(NamedTuple):
    """How items that hold rows are shown: a headline for each, and a table of its rows under it.

    `field`: where an item keeps its rows. CSV has no headlines: there each row begins with the item's name, under
    `title`, and ends with the item's own `columns`; an item without rows is a row as well. `beside_headline`: the
    rows that a plain table shows, where the headline sums up the others. `details`: lines after the headline that
    scripts do not expect; unless `always_details`, they are shown only on a terminal and with headers.
    `last_columns`: further columns of the rows, which CSV has after the item's, so that earlier columns keep their
    places. `plain_columns`: the columns of an item's plain table, or None for the usual columns. `brief`: a text
    that replaces the headline and the plain table on a terminal, or None for an item that is shown in full.
    `last_item_columns`: further columns of the item, with which a row of CSV ends. `second_table`: the columns and
    rows of a table below the item's own.
    """

    field: str
    title: str
    headline: Callable[[Mapping[str, Any]], str]
    columns: Sequence[Column] = ()
    beside_headline: Callable[[Mapping[str, Any]], Sequence[Mapping[str, Any]]] | None = None
    details: Callable[[Mapping[str, Any]], str] | None = None
    always_details: bool = False
    last_columns: Sequence[Column] = ()
    plain_columns: Callable[[Mapping[str, Any]], Sequence[Column] | None] | None = None
    brief: Callable[[Mapping[str, Any]], str | None] | None = None
    last_item_columns: Sequence[Column] = ()
    second_table: Callable[[Mapping[str, Any]], tuple[Sequence[Column], Sequence[Mapping[str, Any]]]] | None = None

    @property
    def item_columns(self) -> Sequence[Column]:
        return *self.columns, *self.last_item_columns


class Listing(NamedTuple):
    """What a command lists, known before it runs. `noun` is the plural under which the JSON document holds the items,
    `item` the TypedDict that they are, `also` the TypedDict of what the document holds besides them. The columns are
    those of the items, or of their rows where these are `nested`."""

    noun: str
    item: type
    columns: Sequence[Column]
    nested: Nested | None = None
    also: type | None = None

    def view(
        self,
        items: Iterable[Mapping[str, Any]],
        errors: Mapping[str, LogctlError] = MappingProxyType({}),
        **also: Any,
    ) -> View:
        """The items found, why others are missing (by name), and what else the document holds."""
        return View(self.noun, items, self.columns, errors, also, self.nested)


class OfCluster(TypedDict):
    """What a document about a cluster holds besides its items."""

    cluster_id: str | None


class View(NamedTuple):
    """A listing with what was found. `items` may be a generator, which is gone through once, and which may add to
    `errors` on its way: what could not be determined, by name. `code`: the exit code, if what was found is not healthy.
    `plain`: what is printed in place of a table, where the result is a single value. `outcome`: the verdict of a
    registered read, of which the shell makes `code`. `observed`: the data behind the items, for further figures.
    `empty`: the note in place of a listing without items, where "no" and the noun would mislead. `lines`: a text that
    is printed in place of a table. `footnotes`: notes that follow a table. `reported_errors`: errors
    that the items already describe; they make the document incomplete, and leave the exit code to `outcome`.
    `picture`: what a terminal shows in place of the plain table and its footnotes. `overview`: turns this view into
    the table for a terminal, and may send further requests; the errors and the exit code stay those of this view.
    `related`: returns a command that lists the same items with further columns, and those columns.
    `failure_rows`: items that only tables and CSV show, because a document has the same in its errors."""

    noun: str
    items: Iterable[Mapping[str, Any]]
    columns: Sequence[Column]
    errors: Mapping[str, LogctlError] = MappingProxyType({})
    extra: Mapping[str, Any] = MappingProxyType({})
    nested: Nested | None = None
    code: int = 0
    plain: str | None = None
    outcome: ReadOutcome = "ok"
    observed: Any = None
    empty: str = ""
    lines: Sequence[str] | None = None
    footnotes: Sequence[str] = ()
    reported_errors: Mapping[str, LogctlError] = MappingProxyType({})
    picture: Picture | None = None
    overview: Callable[[View], View] | None = None
    related: Callable[[], tuple[str, Sequence[Column]]] | None = None
    failure_rows: Sequence[Mapping[str, Any]] = ()

    def document(self) -> dict[str, Any]:
        return {
            **self.extra,
            self.noun: list(self.items),
            "complete": not (self.errors or self.reported_errors),
            "errors": [_error_entry(name, error) for name, error in {**self.reported_errors, **self.errors}.items()],
        }


def _error_entry(name: str, error: LogctlError) -> dict[str, str]:
    return {"name": name, "error": error.kafka_name, "message": error.message, "hint": error.hint}
