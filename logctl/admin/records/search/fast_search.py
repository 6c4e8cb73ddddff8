"""Prefilters for searches: they drop most records that cannot match, before objects are made of the records.

A prefilter works on stored bytes, and keeps every record that may match or may be unexamined. The plain evaluation
then decides, so a prefilter changes no result. It must not be used where a format or a mask changes the records
before the search sees them. numpy and msgspec are imported when a prefilter first runs, which small reads never do.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from logctl.admin.records.decoding import PayloadDecoder
    from logctl.admin.records.search.terms import Term
    from logctl.client.consuming.span_reader import Prefilter


def prefilter(tree: Term | None, decoder: PayloadDecoder) -> Prefilter | None:
    """Return the prefilter of a search; None without a search."""
    if tree is None:
        return None

    @cache
    def compiled() -> Prefilter:
        from logctl.admin.records.search.row_bounds import candidates

        return candidates(tree, decoder)

    return lambda rows: compiled()(rows)


def no_records() -> Prefilter:
    """Return a prefilter that drops every record, for a caller that only needs their number."""
    return lambda rows: rows.flags(rows.starts[:0])
