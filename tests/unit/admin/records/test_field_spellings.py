"""A search says if some records spell its field differently."""

import pytest

from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.search.matching import parse_search
from logctl.admin.records.search.missing_fields import FieldSample
from logctl.wire.records import Record


@pytest.mark.parametrize(
    ("search", "other", "is_named"),
    [
        ("$.customer_id = 1", "customerId", True),
        ("$.customer_id = 1 or $.customerId = 1", "customerId", False),
        ("$.customer_id = 1", "customer", False),
        ("$.customer_id = 1", "customer_id", False),
    ],
)
def test_another_spelling_is_named_unless_it_is_searched_too(search, other, is_named):
    sample = FieldSample(parse_search(search).tree, PayloadDecoder())
    for offset, name in enumerate(("customer_id", other)):
        sample.offer(Record(offset, 0, None, b'{"%s": 1}' % name.encode(), ()))
    assert [f"$.{other}" in note for note in sample.spelling_notes()] == [True] * is_named
