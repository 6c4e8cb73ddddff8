"""Pages of a topic: every record once, whatever lies between them."""

from __future__ import annotations

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.admin.records import browse
from logctl.admin.records.browse import CUT_BYTES, TopicScan, at_position, follow, newer, older, read_record, rest
from logctl.admin.records.document_formats import document_bytes
from logctl.admin.records.masked_record import MaskedRecord
from logctl.admin.records.reading import DecodingChoice, RecordReading
from logctl.admin.records.search.selection import RecordSelection
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.positions import BEGINNING, END, Range, parse_position
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, OperationFailed
from logctl.wire.records import Record

COUNT = 400
"""Records of both partitions together."""


@pytest.fixture
def logs():
    """Partition 0 is compacted: of 10 offsets 5 are left. In partition 1 a marker follows each 10 records."""
    with ScriptedCluster(1, 2, topics={"t": [1, 2]}) as cluster:
        made = ScriptedLogs(cluster)
        compacted, transactional = made.partitions
        for first in range(0, 200, 5):
            compacted.add(*(b"a%d" % number for number in range(first, first + 5)), timestamp=2 * first)
            compacted.end += 5
        for first in range(0, 200, 10):
            found = [b"b%d" % number for number in range(first, first + 10)]
            transactional.add(*found, producer_id=1, transactional=True, timestamp=first)
            transactional.end_transaction(1, commit=True)
        yield made


@pytest.fixture
def scan(logs):
    with Client(parse_addresses(logs.cluster.bootstrap)) as client:
        yield TopicScan(Cluster(client), "t", Deadline(10))


def last(pages):
    *_, page = pages
    return page


def searching(scan, text):
    reading = RecordReading(ClusterTarget(), ConnectionSettings(()))
    return scan._replace(selection=RecordSelection(reading, search=text))


def values(page):
    return [one.record.value for one in page.records]


def test_pages_towards_the_beginning_have_each_record_once(scan):
    page = last(at_position(scan, END, 50))
    found = values(page)
    assert {b"a199", b"b199"} <= set(found)
    while not page.is_first:
        page = last(older(scan, page, 50))
        found += values(page)
    assert len(found) == len(set(found)) == COUNT


def test_pages_towards_the_end_have_each_record_once(scan):
    page = last(at_position(scan, BEGINNING, 50))
    found = values(page)
    while not page.is_last:
        page = last(newer(scan, page, 50))
        found += values(page)
    assert len(found) == len(set(found)) == COUNT


def test_gaps_and_markers_do_not_change_the_total_of_a_search(scan):
    page = last(at_position(searching(scan, "value=b1*"), END))
    assert len(page.records) == 111
    assert page.progress[:4] == (620, 620, COUNT, 111)


@pytest.mark.parametrize("listed", [5000, 10])
def test_the_rest_of_a_search_counts_each_match_once(scan, monkeypatch, listed):
    monkeypatch.setattr(browse, "LISTED_MATCHES", listed)
    monkeypatch.setattr(browse, "_SEARCHED_OFFSETS", 20)
    search = searching(scan, "value=b1*")
    page = last(at_position(search, parse_position("130"), 5))
    assert page.is_full
    for _ in range(2):
        page = last(rest(search, page))
        assert (page.unsearched, page.progress.records, page.progress.matched) == (0, COUNT, 111)
        assert (len(set(values(page))) == 111) == (listed == 5000)


def test_a_partition_keeps_its_order_among_others(scan):
    page = last(at_position(scan, BEGINNING, COUNT))
    for partition in (0, 1):
        offsets = [one.record.offset for one in page.records if one.partition == partition]
        assert offsets == sorted(offsets)


def test_one_partition_from_an_offset(scan):
    page = last(at_position(scan._replace(partition=1), parse_position("207")))
    assert values(page) == [b"b189", *(b"b%d" % number for number in range(190, 200))]


def test_a_record_that_is_cut_is_read_again(scan, logs):
    logs.partitions[0].add(b"x" * (2 << 20))
    page = last(at_position(scan._replace(partition=0), END, 1))
    [*_, large] = page.records
    assert large.is_cut
    assert (len(large.record.value), large.size_bytes) == (CUT_BYTES, 2 << 20)
    assert len(read_record(scan, 0, large.record.offset).record.value) == 2 << 20


def test_a_record_that_is_gone_is_named(scan):
    with pytest.raises(OperationFailed, match="partition 0 of topic t no longer has the record at offset 7"):
        read_record(scan, 0, 7)


def test_following_adds_new_records_and_ends_when_it_is_cancelled(scan, logs):
    pages = follow(scan, last(at_position(scan, END, 10)))
    next(pages)
    logs.partitions[0].add(b"new")
    assert values(next(pages))[-1] == b"new"
    scan.deadline.cancel()
    with pytest.raises(Cancelled):
        list(pages)


def shown_as(scan, *properties, **forms):
    reading = RecordReading(ClusterTarget(properties=properties), ConnectionSettings(()), DecodingChoice(forms))
    return scan._replace(selection=RecordSelection(reading))


@pytest.mark.parametrize("part", ["key", "value"])
@pytest.mark.parametrize(
    ("form", "data", "is_masked", "kept"),
    [
        ("msgpack", document_bytes(b'{"pin":7}', "msgpack"), True, b'{"pin":"***"}'),
        ("long", b'{"a":77}', True, b"***"),
        ("long", b"12345678", False, b"12345678"),
        ("long", None, False, None),
    ],
)
def test_a_page_keeps_stored_bytes_only_if_decoding_shows_no_mask(part, form, data, is_masked, kept):
    scan = shown_as(TopicScan(None, "t", None), f"logctl.mask={part}:$.pin", **{part: form})
    stored = Record(0, 0, None, None, ())._replace(**{part: data})
    one = scan.browsed(0, stored, scan.selection.prepared("t", stored))
    assert (getattr(one.record, part), one.is_masked, isinstance(one.record, MaskedRecord)) == (kept, *[is_masked] * 2)


@pytest.mark.parametrize(("forms", "decoded"), [({}, None), ({"value": "long"}, b"7")])
def test_a_record_has_a_decoded_form_only_under_a_format(forms, decoded):
    scan, stored = shown_as(TopicScan(None, "t", None), **forms), Record(0, 0, None, (7).to_bytes(8), ())
    one = scan.browsed(0, stored, scan.selection.prepared("t", stored))
    assert (one.record, one.decoded and one.decoded.value, scan.is_search) == (stored, decoded, False)


def test_a_record_that_is_read_again_is_masked(scan):
    one = read_record(shown_as(scan, "logctl.mask=value"), 0, 1)
    assert (one.record.value, one.is_masked) == (b"***", True)


def test_followed_offsets_count_as_held():
    page = browse.RecordPage(high={0: 12, 1: 3}, held={0: Range(2, 10)}, progress=browse.ScanProgress(covered=4))
    assert (page.offset_count, page.unsearched) == (13, 9)


def test_following_drops_the_oldest_records_and_the_page_before_ends_behind_them(scan, logs, monkeypatch):
    monkeypatch.setattr(browse, "FOLLOWED_RECORDS", 3)
    log, start = logs.partitions[1], parse_position("219")
    pages = follow(scan._replace(partition=1), last(at_position(scan._replace(partition=1), start)))
    next(pages)
    seen = []
    for _ in range(2):
        log.add(b"x", b"y")
        page = next(pages)
        seen.append((page.low[1], page.high[1], page.start))
    assert seen == [(219, 222, start), (221, 224, None)]


def test_a_search_counts_the_records_that_it_cannot_examine_and_names_the_first(scan):
    reading = shown_as(scan, "logctl.mask=value:$.pin").selection.reading
    scan = scan._replace(partition=0, selection=RecordSelection(reading, search="a1"))
    progress = last(at_position(scan, BEGINNING)).progress
    assert (progress.matched, progress.unexamined, "0@0" in progress.reason) == (0, 200, True)


def test_a_page_ends_at_its_limit_of_bytes_and_cuts_the_records_beyond(scan, monkeypatch):
    monkeypatch.setattr(browse, "PAGE_BYTES_MAX", 10)
    page = last(at_position(scan._replace(partition=0), BEGINNING))
    assert (page.is_full, [one.is_cut for one in page.records]) == (True, [False] * 5 + [True] * 5)


def test_a_page_is_full_with_exactly_the_wanted_records(scan):
    assert len(last(at_position(scan._replace(partition=0), BEGINNING, 10)).records) == 10


def test_following_begins_with_a_whole_page_but_a_search_with_its_first_portion(scan, monkeypatch):
    monkeypatch.setattr(browse, "_SEARCHED_OFFSETS", 20)
    assert len(browse.newest(scan).records) == COUNT
    assert browse.newest(searching(scan, "a1")).progress.covered == 20


def test_an_offset_that_looks_like_a_time_gets_the_spelling_of_that_time(scan):
    with pytest.raises(OperationFailed, match="@1770000000"):
        list(at_position(scan, parse_position("1770000000")))
