"""Stored arrays keep their order when a class's fields move."""

from typing import NamedTuple

import pytest

from logctl.common.stored_fields import StoredFields


class Span(NamedTuple):
    end: int
    first: int
    records: int = 0


SPAN = StoredFields(Span, "first end records")


def test_the_stated_order_is_stored():
    span = Span(first=1, end=2, records=3)
    assert (SPAN.values(span), SPAN.read([1, 2, 3])) == ((1, 2, 3), span)


def test_arrays_of_earlier_and_later_releases_are_read():
    assert SPAN.read([1, 2]) == SPAN.read([1, 2, 0, "later"]) == Span(first=1, end=2)
    with pytest.raises(TypeError):
        SPAN.read([1])
