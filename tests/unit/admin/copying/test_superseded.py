"""Which dead letters of one original a redrive with --skip-superseded leaves out."""

import pytest

from logctl.admin.copying.origins import origin_headers
from logctl.admin.copying.superseded import SupersededLetters
from logctl.wire.records import Record

ORIGINAL = Record(7, 1000, b"k", b"broken", ())


@pytest.mark.parametrize(
    ("values", "sent_offset"),
    [
        pytest.param([b"broken"], 0, id="one failure"),
        pytest.param([b"broken", b"broken"], 1, id="two failures"),
        pytest.param([b"broken", b"fixed"], 1, id="one correction"),
        pytest.param([b"broken", b"fixed", b"fixed again"], 2, id="two corrections"),
        pytest.param([b"broken", b"fixed", b"fixed again", b"broken"], 2, id="a failure after the corrections"),
    ],
)
def test_only_the_last_correction_is_sent_or_else_the_last_dead_letter(values, sent_offset):
    letters, headers = SupersededLetters(), origin_headers(("pay", 2), ORIGINAL)
    for offset, value in enumerate(values):
        letters.add(0, Record(offset, 2000, b"k", value, headers), is_selected=True, was_sent=False)
    assert {letter.offset for letter in letters.selected()} == set(range(len(values))) - {sent_offset}
