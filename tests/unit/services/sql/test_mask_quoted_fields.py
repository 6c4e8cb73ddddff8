"""The fast masking of a column does not pass over a field that is quoted inside a string."""

import pytest

from logctl.admin.records.record_view import record_view
from logctl.services.sql.admin.mask_templates import masked_column
from logctl.wire.record_chunk import BinaryColumn
from logctl.wire.records import Record


@pytest.mark.parametrize("row", [0, 599])
def test_a_masked_field_inside_a_string_is_masked_among_frequent_frames(row):
    masked = record_view(["value:$..card"]).masked
    payloads = [b'{"card":1,"note":"text"}'] * 600
    payloads[row] = rb'{"card":1,"note":"{\"card\":4111}"}'
    column = masked_column(BinaryColumn.from_list(payloads), lambda value: masked(Record(0, 0, None, value, ())).value)
    assert b"4111" not in column.to_list()[row]
