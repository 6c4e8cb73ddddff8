"""What `record consume --share-group` prints of a record, and which records it rejects."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records.masked_record import MASKED_EXPORT
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.search.reported import ReportedSelection
from logctl.admin.records.search.selection import RecordSelection
from logctl.cli.record import share_reading
from logctl.cli.shell import output
from logctl.common.errors import UsageError
from logctl.wire.records import Record

SEVEN = (7).to_bytes(8)


def consume(monkeypatch, values, *properties, rejects=False):
    """Export the values of topic t, which is read beside topic u. Return the printed values, with None for a rejected
    record, and the warnings. An interruption ends the read."""
    printed, warnings = [], []
    records = [Record(offset, 0, None, value, ()) for offset, value in enumerate(values)]
    locked = [SimpleNamespace(partition=("t", 0), record=record, delivery_count=1) for record in records]
    reading = SimpleNamespace(
        run=lambda text_of, head: printed.extend(map(text_of, locked)), interrupts=SimpleNamespace(pending=True)
    )
    fix_results(monkeypatch, share_reading, ShareReading=reading, permit_group_read=Mock())
    monkeypatch.setattr(output, "warn", warnings.append)
    view = RecordReading(ClusterTarget(properties=properties), ConnectionSettings(()), DecodingChoice())
    decoding = ReportedSelection(RecordSelection(view)) if properties else None
    how = SimpleNamespace(is_export=True, head=b"", write=lambda topic, number, one: one[0].value)
    read = SimpleNamespace(topics=SimpleNamespace(names=["t", "u"]), options=None, decoding=decoding)
    share_reading.consume_shared(None, SimpleNamespace(group="g", rejects_undecodable=rejects), read, how)
    return printed, warnings


def test_a_share_groups_export_is_masked_and_says_so_once(monkeypatch):
    assert consume(monkeypatch, [b"a"]) == ([b"a"], [])
    assert consume(monkeypatch, [b"a"], "logctl.mask=key") == ([b"a"], [])
    assert consume(monkeypatch, [b"a", b"b"], "logctl.mask=value") == ([b"***", b"***"], [MASKED_EXPORT])


def test_only_undecodable_records_are_rejected(monkeypatch):
    assert consume(monkeypatch, [SEVEN, b"x"], "logctl.format=t:value=long", rejects=True)[0] == [b"7", None]


@pytest.mark.parametrize("properties", [(), ("logctl.mask=value",)])
def test_rejecting_undecodable_records_needs_something_to_decode(monkeypatch, properties):
    with pytest.raises(UsageError):
        consume(monkeypatch, [], *properties, rejects=True)
