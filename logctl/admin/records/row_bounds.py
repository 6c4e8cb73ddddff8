"""For each row of stored records, whether a search may match it."""

from __future__ import annotations

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.search_terms import Term
from logctl.client.consuming.span_reader import Prefilter


def candidates(tree: Term, decoder: PayloadDecoder) -> Prefilter:
    return lambda rows: rows.starts >= 0
