"""Metadata records, manifests and the catalogue.

`written_by_apache.json` is from Apache Kafka 4.3.1 with Aiven's plugin: one segment in each of three partitions, and a
metadata topic of seven partitions.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from pathlib import Path
from random import Random

import pytest
from support.fakes.tier_node import DictStore

from logctl.engine.log import producer_snapshot
from logctl.engine.log.epochs import LeaderEpochs
from logctl.tier import objects
from logctl.tier.catalogue import SegmentCatalogue
from logctl.tier.events import SegmentState, decode_event, encode_event, metadata_partition, stored_values
from logctl.tier.objects import IndexKind
from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.tier.store import ObjectDamaged
from logctl.wire.errors import WireError
from logctl.wire.primitives import MalformedMessage
from logctl.wire.records import NewRecord, build_batch

APACHE = json.loads((Path(__file__).parent / "written_by_apache.json").read_text())
RECORDS = {int(home): list(map(bytes.fromhex, two)) for home, two in APACHE["records by metadata partition"].items()}
MANIFEST_KEY = APACHE["key"] + objects.MANIFEST


def any_segment(random, partition=None):
    name = "".join(random.choices("aZ0._-", k=random.choice((1, 126, 127, 249))))
    partition = partition or RemotePartition(name, random.randbytes(16), random.getrandbits(31))
    start, count = random.getrandbits(random.choice((3, 62))), random.choice((1, 2, 130))
    epochs = tuple((3 * number, start + number) for number in range(count))
    sizes = start + count, random.getrandbits(31), random.getrandbits(41) - 1
    return RemoteSegment(partition, random.randbytes(16), start, *sizes, epochs, random.random() < 0.5, 7, 1234)


def changed(random, data):
    at = random.randrange(len(data))
    return data[:at] + random.choice((b"", random.randbytes(1) + data[at + 1 :], random.randbytes(2) + data[at:]))


@pytest.fixture
def store():
    store = DictStore()
    store.content[MANIFEST_KEY] = APACHE["manifest"].encode()
    store.content[APACHE["key"] + objects.INDEXES] = bytes.fromhex(APACHE["indexes"])
    return store


@pytest.mark.parametrize("home", RECORDS)
def test_records_have_the_bytes_and_the_partition_that_apache_gives_them(home):
    started, finished = RECORDS[home]
    partition, segment_id, _, segment = decode_event(started)
    assert (partition.topic, *segment[2:5], segment.epochs, segment.has_aborted) == ("t", 0, 990, 999897, ((0, 0),), 0)
    assert decode_event(finished) == (partition, segment_id, SegmentState.COPY_FINISHED, None)
    assert encode_event(segment, SegmentState.COPY_STARTED, 0, 0) == started
    assert encode_event(segment, SegmentState.COPY_FINISHED, 1, int.from_bytes(finished[-11:-3])) == finished
    assert metadata_partition(partition, 7) == home


def test_objects_have_the_names_and_the_manifest_that_the_plugin_gives_them(store):
    manifest = objects.manifest_of(store, segment := decode_event(RECORDS[6][0])[3])
    indexes = {kind: objects.read_index(store, manifest, kind) for kind in manifest.indexes}
    assert manifest.segment == segment
    assert LeaderEpochs.decode(indexes[IndexKind.LEADER_EPOCH]).entries == [(0, 0)]
    assert len(producer_snapshot.decode(indexes[IndexKind.PRODUCER_SNAPSHOT])) == 0
    objects.put_segment(ours := DictStore(), segment, [b"batches"], indexes)
    key = APACHE["key"] + objects.MANIFEST
    ours.content[key], count = re.subn(rb',"indexesCrc32c":{[^}]+}', b"", ours.content[key])
    assert (ours.content, count) == (store.content | {APACHE["key"] + objects.LOG: b"batches"}, 1)


@pytest.mark.parametrize("change", [{"compression": True}, {"encryption": {"dataKey": "k"}}])
def test_a_segment_that_the_plugin_has_transformed_is_refused_by_name(store, change):
    store.content[MANIFEST_KEY] = json.dumps(json.loads(APACHE["manifest"]) | change).encode()
    with pytest.raises(ObjectDamaged, match="compressed or encrypted"):
        objects.read_manifest(store, MANIFEST_KEY)


def test_any_segment_is_read_as_it_was_written():
    random, store = Random(1), DictStore()
    for segment in (any_segment(random) for _ in range(60)):
        for state in SegmentState:
            expected = segment.partition, segment.segment_id, state, None if state else segment
            assert decode_event(encode_event(segment, state, 1, 2)) == expected
        kinds = list(IndexKind)[: 4 + segment.has_aborted]
        objects.put_segment(store, segment, [], {kind: kind.value.encode() for kind in kinds})
        manifest = objects.manifest_of(store, segment)
        assert manifest.segment == segment
        assert all(objects.read_index(store, manifest, kind) == kind.value.encode() for kind in kinds)


def test_a_changed_record_is_refused_or_names_no_other_folder():
    random, refusals = Random(2), 0
    for _ in range(3000):
        try:
            event = decode_event(changed(random, random.choice(RECORDS[3])))
            assert event is None or "/" not in event[0].topic
        except MalformedMessage:
            refusals += 1
    assert refusals > 1000
    with pytest.raises(MalformedMessage):
        decode_event(RECORDS[3][0].replace(b"\2t", b"\2/"))


@pytest.mark.parametrize("number", ["1e999", "-1", "null", '"x"', "[]", str(1 << 70)])
def test_a_manifest_with_an_impossible_size_or_time_is_damaged(store, number):
    wrong = APACHE["manifest"].replace('"size":12', f'"size":{number}').replace("1798299572813", number)
    store.content[MANIFEST_KEY] = wrong.encode()
    with pytest.raises(ObjectDamaged, match="not a segment manifest"):
        objects.read_manifest(store, MANIFEST_KEY)


def test_a_changed_manifest_is_damaged_or_describes_the_same_records(store):
    random, segment = Random(3), decode_event(RECORDS[6][0])[3]
    for _ in range(600):
        store.content[MANIFEST_KEY] = changed(random, APACHE["manifest"].encode())
        with suppress(ObjectDamaged):
            assert objects.manifest_of(store, segment).segment[:5] == segment[:5]


def test_the_values_of_batches_are_read_from_any_offset_and_never_changed():
    random, data, values = Random(4), b"", []
    for sizes in [0], [50], [3, 70, 9], [130], [9000], [1, 1]:
        more = [random.randbytes(size) for size in sizes]
        data += len(values).to_bytes(8) + build_batch([NewRecord(None, value, (), 5) for value in more])[8:]
        values += more

    def read(data, offset):
        return [value for _, _, value in stored_values(data, offset) if value is not None]

    assert [read(data, offset) for offset in range(10)] == [values[offset:] for offset in range(10)]
    for _ in range(300):
        with suppress(WireError):
            assert set(read(changed(random, data[:700]) + data[700:], 0)) <= set(values)


def test_the_catalogue_follows_the_four_states_in_any_order_of_events():
    steps = {(None, 0), (0, 1), (0, 2), (1, 2), (2, 3), (3, 0)}
    for random in map(Random, range(30)):
        partition = RemotePartition("t", bytes(16), 0)
        segments = [any_segment(random, partition) for _ in range(6)]
        catalogue, states = SegmentCatalogue(), dict.fromkeys(segments)
        for _ in range(60):
            segment, state = random.choice(segments), random.choice((0, 0, 1, 1, 1, 2, 3))
            catalogue.apply((partition, segment.segment_id, state, None if state else segment))
            states[segment] = state if (states[segment], state) in steps else states[segment]
            known = catalogue[partition]
            found = known.copying.values(), known.finished, known.deleting.values()
            assert list(map(set, found)) == [{one for one in states if states[one] == state} for state in range(3)]
            assert known.size_bytes == sum(one.size_bytes for one in known.finished)
            assert [one.end_offset for one in known.finished] == sorted(one.end_offset for one in set(known.finished))
