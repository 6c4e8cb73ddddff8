"""Where a group with filters stops, and which records make `record consume` partial."""

from types import SimpleNamespace

import pytest

from logctl.admin.records.decoding import UndecodedText
from logctl.admin.records.search.reported import ReportedSelection
from logctl.admin.records.search.terms import Unexamined
from logctl.admin.records.text import Undecodable
from logctl.client.consuming.consumer import ConsumeOptions, Delivered
from logctl.common.errors import OperationFailed, PartialFailure
from logctl.wire.records import Record


def keep(record):
    if record.value == b"?":
        raise Unexamined("unreadable")
    return record.value != b"-"


def reported(**options):
    reading = SimpleNamespace(decodes=bool, new_warnings=list, choice=SimpleNamespace(parts=()))
    quiet = {"searched_parts": (), "binary_warning": "", "prefilter_in": bool}
    return ReportedSelection(SimpleNamespace(keep=keep, is_plain=bool, reading=reading, **quiet), **options)


def consume(values, *, is_last=False, **options):
    """Read a record per letter; the filter drops '-' and cannot examine '?'. Return the printed letters, the group's
    position, and the class of the error."""
    selection, consumer, error = reported(**options), SimpleNamespace(done={("t", 0): len(values)}), None
    applied = selection.applied_to(ConsumeOptions(), ["t"])
    records = [Record(offset, 0, None, letter.encode(), ()) for offset, letter in enumerate(values)]
    event = selection.printable(Delivered("t", 0, list(filter(applied.keep, records))), is_last)
    try:
        selection.count_left_out(event, consumer)
        selection.finish()
    except (OperationFailed, PartialFailure) as raised:
        error = type(raised)
    return "".join(record.value.decode() for record in event.records), consumer.done["t", 0], error


@pytest.mark.parametrize(
    ("values", "options", "expected"),
    [
        ("a-b", {}, ("ab", 3, None)),
        ("a?b", {}, ("ab", 3, PartialFailure)),
        ("-a-b", {"group": "g"}, ("ab", 4, None)),
        ("a-?b-?", {"group": "g"}, ("a", 2, OperationFailed)),
        ("a-?", {"group": "g"}, ("a", 2, OperationFailed)),
        ("a?b", {"group": "g", "skips_unreadable": True}, ("ab", 3, PartialFailure)),
        ("a-?", {"group": "g", "is_last": True}, ("a", 3, None)),
    ],
)
def test_a_group_stops_before_a_record_that_the_filters_cannot_examine(values, options, expected):
    assert consume(values, **options) == expected


def test_undecodable_records_make_the_read_partial_also_beyond_the_warnings():
    selection = reported()
    records = [Record(offset, 0, None, Undecodable.of(b"x", "no"), ()) for offset in range(25)]
    assert len(selection.warnings(Delivered("t", 0, records))) == 20
    with pytest.raises(PartialFailure, match="25 records"):
        selection.finish()


def test_plain_text_among_decoded_records_is_reported_once_for_each_topic():
    selection, text = reported(), UndecodedText.of(b"x", "no schema id")
    selection.selection.reading.choice.parts = ("value",)
    records = [Record(offset, 0, None, text, ()) for offset in range(2)]
    assert [len(selection.warnings(Delivered(topic, 0, records))) for topic in "aab"] == [1, 0, 1]
