"""The preview of a copy: where its spans end, and what it says of records that it cannot examine or send back."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results, offline_session

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.copying import selection as selections
from logctl.admin.copying.ledger import LeftOut
from logctl.admin.records.origins import MissingParts, origin_of, original_of
from logctl.admin.records.reading import RecordReading
from logctl.admin.records.search.selection import RecordSelection
from logctl.client.consuming.consumer import ConsumeOptions
from logctl.client.positions import Range
from logctl.wire.records import Record

VALUES = {"m": b'{"a":"wanted"}', "-": b'{"a":"other"}', "?": b"\xff"}


def scanned(monkeypatch, records, search=None, at_most=None, finds_origins=False):
    """Scan one partition, which is read in batches of three records."""
    place, end = ("t", 0), len(records)
    reader = Mock(starts=lambda: {place: (0, end)}, ended_by={})
    fix_results(monkeypatch, selections, BatchReader=reader, ranges={place: Range(0, end)})
    monkeypatch.setattr(selections, "committed_reader", lambda session, topic, spans: spans[0])
    monkeypatch.setattr(
        selections,
        "headed_records",
        lambda span: [(0, records[at : at + 3], Mock(producer_epoch=0)) for at in range(span[1], span[2], 3)],
    )
    found = selections.CopySelection(offline_session(), "t", ConsumeOptions(), None)
    reading = RecordReading(ClusterTarget(properties=("logctl.mask=value:$.pin",)), ConnectionSettings(()))
    selection = search and RecordSelection(reading, search=search)
    found.scan(selection, at_most, LeftOut(), finds_origins=finds_origins)
    return found


@pytest.mark.parametrize(
    ("kinds", "at_most", "end", "misses", "unexamined"),
    [
        ("m?-?m-", None, 6, 2, "partition 0, offset 1"),
        ("?m-m", 1, 2, 0, "partition 0, offset 0"),
        ("-m?m", 1, 2, 1, ""),
        ("m---m-m", 2, 5, 3, ""),
    ],
)
def test_the_spans_end_behind_the_last_wanted_match_and_the_first_doubt_within_is_named(
    monkeypatch, kinds, at_most, end, misses, unexamined
):
    records = [Record(offset, 0, None, VALUES[kind], ()) for offset, kind in enumerate(kinds)]
    found = scanned(monkeypatch, records, "wanted", at_most)
    assert (found.spans, found.misses[0], found.unexamined.partition(":")[0]) == ([[0, 0, end]], misses, unexamined)


def letter(prefix, **fields):
    return Record(0, 0, None, b"v", tuple((prefix + name, value) for name, value in fields.items()))


@pytest.mark.parametrize("has_header", [False, True])
def test_letters_that_cannot_go_back_get_advice_for_their_cause(monkeypatch, has_header):
    record = letter("__connect.errors.", topic=b"gone") if has_header else letter("")
    found = scanned(monkeypatch, [record], finds_origins=True)
    found.leave_out(dict.fromkeys(found.origins, selections.ABSENT_ORIGIN))
    hint = found.unrouted_hint(SimpleNamespace(target=ClusterTarget()))
    assert (commands_in(hint), "context.headers.enable" in hint) == (["topic create gone"] * has_header, not has_header)


def test_a_binary_header_can_name_partition_zero():
    assert origin_of(letter("kafka_dlt-original-", topic=b"t", partition=bytes(4))) == ("t", 0)


def test_a_writer_that_prepends_is_the_last_writer_also_behind_an_earlier_one():
    headers = (("__connect.errors.topic", b"first"), ("dead-letter-topic", b"last"))
    assert origin_of(Record(0, 0, None, b"v", headers)).topic == "last"


@pytest.mark.parametrize(("fields", "commands"), [({}, []), ({"partition": b"1", "offset": b"7"}, ["t 1 7"])])
def test_a_share_groups_letter_offers_its_original_only_with_partition_and_offset(fields, commands):
    missing = MissingParts()
    missing.add(letter("__dlq.errors.", topic=b"t", **fields))
    [warning] = missing.warnings(["t"], lambda origin, offset: f"logctl {origin.topic} {origin.partition} {offset}")
    assert commands_in(warning.sentence) == commands


@pytest.mark.parametrize(("prefix", "key"), [("__dlq.errors.", b"k"), ("__connect.errors.", None)])
def test_a_tombstone_can_go_back_unless_a_share_group_has_stored_nothing(prefix, key):
    assert origin_of(letter(prefix, topic=b"t")._replace(key=key, value=None)) == ("t", -1)


@pytest.mark.parametrize("fields", [{"topic": b"t", "offset": b"7"}, {"topic": b"a b"}])
def test_an_original_needs_a_valid_topic_a_partition_and_an_offset(fields):
    assert original_of(letter("__connect.errors.", **fields)) is None


def test_digits_are_text_also_in_a_header_of_the_size_of_a_binary_number():
    assert origin_of(letter("kafka_dlt-original-", topic=b"t", partition=b"1000")) == ("t", 1000)
