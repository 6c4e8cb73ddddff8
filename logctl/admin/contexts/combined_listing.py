"""Joins the views that one read gave for several contexts into one view. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, TypedDict, get_type_hints

from logctl.admin.listings.columns import Cell, Column, plain
from logctl.admin.listings.listing import Listing, Nested, ReadOutcome, View
from logctl.admin.listings.text import neutral
from logctl.common.errors import LogctlError, OperationFailed

_Item = Mapping[str, Any]
_FAILURE: Final = "\0failure"
"""The key of the error in the row of a context that gave no answer."""
_CONTEXT: Final = plain("CONTEXT", "context")
_ERROR: Final = Column("ERROR", lambda item: item[_FAILURE].message if _FAILURE in item else None, prose=True)
_WORST_FIRST: Final[tuple[ReadOutcome, ...]] = ("failed", "differs", "pending", "ok")


class AskedContext(TypedDict):
    name: str
    outcome: Annotated[
        str, "ok, failed, pending or incomplete; without an answer, a failure's kind such as unreachable"
    ]
    error: Annotated[str | None, "why the context gave no answer"]
    document: Annotated[dict[str, Any], "the other fields of this context's own document, such as cluster_id"]


class OfContexts(TypedDict):
    cluster_id: None
    contexts: list[AskedContext]


def combined_listing(listing: Listing) -> Listing:
    """Return the listing with the types of a combined document, for its schema."""
    fields = {"context": str, **get_type_hints(listing.item, include_extras=True)}
    item: Any = TypedDict(listing.item.__name__, fields)  # type: ignore[misc]  # the fields are known only here
    item.__optional_keys__ = listing.item.__optional_keys__  # type: ignore[attr-defined]  # it is a TypedDict
    return listing._replace(item=item, also=OfContexts)


def combined_view(listing: Listing, results: Mapping[str, View | LogctlError]) -> View:
    """Return one view of the contexts' items, with a row for each context that gave no answer. The worst outcome
    counts. A context without an answer, or with a partial answer, is an error that decides only if all others pass."""
    views = {name: result for name, result in results.items() if isinstance(result, View)}
    failures = {name: result for name, result in results.items() if not isinstance(result, View)}
    first = next(iter(views.values()), listing.view(()))
    outcomes = {view.outcome for view in views.values()}
    outcome = min(outcomes, key=_WORST_FIRST.index, default=_WORST_FIRST[-1])
    errors = {f"context {name}": _in_context(name, error) for name, error in failures.items()}
    errors |= _named_errors(views, lambda view: view.errors)
    reported = _named_errors(views, lambda view: view.reported_errors)
    error_column = [_ERROR._replace(wide=not failures)]
    empty_row: dict[str, Any] = {"name": "", first.nested.field: []} if first.nested else {}
    return View(
        first.noun,
        [{"context": name, **item} for name, view in views.items() for item in view.items],
        first.columns if first.nested else [_CONTEXT, *map(_blank_on_failure, first.columns), *error_column],
        errors if outcome == "ok" else {},
        OfContexts(cluster_id=None, contexts=[_asked(name, result) for name, result in results.items()]),
        first.nested and _combined_nested(first.nested, views),
        outcome=outcome,
        footnotes=list(_footnotes(views)),
        reported_errors=reported | errors,
        failure_rows=[{"context": name, _FAILURE: error, **empty_row} for name, error in failures.items()],
    )


def _asked(name: str, result: View | LogctlError) -> AskedContext:
    if not isinstance(result, View):
        return {"name": name, "outcome": result.kind, "error": result.message, "document": {}}
    outcome = "incomplete" if result.errors and result.outcome == "ok" else result.outcome
    return {"name": name, "outcome": outcome, "error": None, "document": dict(result.extra)}


def _in_context(name: str, error: LogctlError) -> LogctlError:
    named = OperationFailed(error.message, error.hint, where=f"context {name}")
    named.kafka_name = error.kafka_name
    return named


def _named_errors(
    views: Mapping[str, View], errors_of: Callable[[View], Mapping[str, LogctlError]]
) -> dict[str, LogctlError]:
    return {
        f"context {name}: {part}": _in_context(name, error)
        for name, view in views.items()
        for part, error in errors_of(view).items()
    }


def _footnotes(views: Mapping[str, View]) -> Iterator[str]:
    for name, view in views.items():
        empty = [] if view.items or view.errors else [view.empty or f"no {view.noun}"]
        yield from (f"context {name}: {text}" for text in (*empty, *view.footnotes))


def _blank_on_failure(column: Column) -> Column:
    def blank(read: Cell | None) -> Any:
        return read and (lambda item: None if _FAILURE in item else read(item))

    cell, value, key, is_minimum = map(blank, (column.cell, column.value, column.key, column.is_minimum))
    return column._replace(cell=cell, value=value, key=key, is_minimum=is_minimum, field="")


def _combined_nested(first: Nested, views: Mapping[str, View]) -> Nested:
    """Return a layout in which each item is shown as its own context's view shows it, under the context's name."""

    def own(part: str, otherwise: Callable[[_Item], Any]) -> Callable[[_Item], Any]:
        def call(item: _Item) -> Any:
            function = None if _FAILURE in item else getattr(views[item["context"]].nested, part)
            return (function or otherwise)(item)

        return call

    def under_name(text_of: Callable[[_Item], str | None]) -> Callable[[_Item], Any]:
        return lambda item: (text := text_of(item)) and f"context {item['context']}: {text}"

    last: Sequence[Column] = (*map(_blank_on_failure, first.last_item_columns), _CONTEXT, _ERROR)
    return first._replace(
        headline=under_name(own("headline", _failure_text)),
        brief=under_name(own("brief", lambda item: None)),
        beside_headline=own("beside_headline", lambda item: item[first.field]),
        details=own("details", lambda item: ""),
        plain_columns=own("plain_columns", lambda item: None),
        second_table=own("second_table", lambda item: ((), ())),
        columns=tuple(map(_blank_on_failure, first.columns)),
        last_item_columns=last,
    )


def _failure_text(item: _Item) -> str:
    error: LogctlError = item[_FAILURE]
    return f"no answer: {neutral(error.message)}\n" + (f"hint: {neutral(error.hint)}\n" if error.hint else "")
