"""Prefilters for searches: they drop most records that cannot match, before objects are made of the records.

A prefilter works on stored bytes, and keeps every record that may match or may be unexamined. The plain evaluation
then decides, so a prefilter changes no result. It must not be used where a format or a mask changes the records
before the search sees them. numpy and msgspec are imported when a prefilter first runs, which small reads never do.
"""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from logctl.admin.records.record_fields import HEADER, KEY, VALUE, RecordField
from logctl.admin.records.search_terms import AllOf, FieldTerm, Term

if TYPE_CHECKING:
    from logctl.admin.records.decoding import PayloadDecoder
    from logctl.admin.records.filters import Filters
    from logctl.client.consuming.span_reader import Prefilter


def prefilter(tree: Term | None, decoder: PayloadDecoder, filters: Filters | None = None) -> Prefilter | None:
    """Return a prefilter for the records that match both the search and the filters; None if none can help. `tree`
    stands for `filters.search`."""
    terms = (*(() if tree is None else (tree,)), *(() if filters is None else _filter_terms(filters)))
    if not terms or (filters is not None and filters.inverted):
        return None

    @cache
    def compiled() -> Prefilter:
        from logctl.admin.records.row_bounds import candidates

        return candidates(AllOf(terms), decoder)

    return lambda rows: compiled()(rows)


def no_records() -> Prefilter:
    """Return a prefilter that drops every record, for a caller that only needs their number."""
    return lambda rows: rows.flags(rows.starts[:0])


def _filter_terms(filters: Filters) -> list[Term]:
    """Return terms that hold for at least the records that the filters keep."""
    value = RecordField(VALUE)
    given = [
        (RecordField(KEY), "=", filters.key),
        (RecordField(KEY), "~", filters.key_regex),
        (value, "~", filters.value_regex),
        (value, "=", "" if filters.tombstones else None),
        *((RecordField(HEADER, name), sign, rest) for name, sign, rest in (h.partition("=") for h in filters.headers)),
    ]
    return [FieldTerm(field.part, field, sign, operand) for field, sign, operand in given if operand is not None]
