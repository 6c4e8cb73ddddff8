"""Which keys and values may name a schema."""

import pytest

from logctl.schemas.codecs.id_headers import ID_HEADERS, may_have_schema_id


@pytest.mark.parametrize(
    ("data", "header_of", "may_have"),
    [(b"\0\0\0\0\1", None, True), (bytes(8), None, False), (b"plain", "key", False), (b"plain", "value", True)],
)
def test_a_value_names_a_schema_by_a_prefix_with_an_id_or_by_its_own_header(data, header_of, may_have):
    assert may_have_schema_id(data, [(ID_HEADERS[header_of], b"id")] if header_of else []) == may_have
