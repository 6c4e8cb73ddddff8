"""The partitions that loaded lines get, and the findings about the input of `record produce`."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.records import key_placement
from logctl.admin.records.loading.checks import LoadChecks
from logctl.admin.records.loading.key_routing import KeyOptions, KeyRouter
from logctl.admin.records.origins import origin_headers
from logctl.admin.records.placement_rule import ChangedKey, PartitionerChoice
from logctl.client.producing.partitioner import partition_for
from logctl.wire.records import NewRecord, Record

KEYS = [b"k%d" % number for number in range(30)]
BY_HAND = [number % 4 for number in range(30)]


def hashed(partitioner, count=4):
    return [partition_for(key, count, partitioner) for key in KEYS]


class NotingProducer:
    """Notes the partition and the timestamp of each record for a topic of four partitions."""

    topic = "t"

    def __init__(self):
        self.options, self.sent = SimpleNamespace(partitioner="murmur2"), []

    def use_partitioner(self, name):
        self.options.partitioner = name

    def partition_of(self, key):
        return partition_for(key, 4, self.options.partitioner)

    def add(self, record, line, partition):
        self.sent.append((self.partition_of(record.key) if partition is None else partition, record.timestamp))

    def flush(self):
        pass


def load(monkeypatch, warnings, carried, keys=KEYS, *, time_ms=5, partition=None, named=None, as_new=False):
    monkeypatch.setattr(key_placement, "partition_count", lambda *_: 4)
    producer, session = NotingProducer(), SimpleNamespace(cluster=None, front_end=FrontEnd(warn=warnings.append))
    router = KeyRouter(session, producer, KeyOptions(None, PartitionerChoice(named), False, as_new), set, print)
    for key, number in zip(keys, carried, strict=True):
        router.add(NewRecord(key, b"v", (), time_ms), 1, partition, number)
    router.release()
    router.report()
    assert {sent_ms for _, sent_ms in producer.sent} == {-1 if as_new else time_ms}
    return [number for number, _ in producer.sent]


@pytest.mark.parametrize(
    ("carried", "options", "expected", "warns"),
    [
        (hashed("crc32"), {}, hashed("crc32"), False),
        (hashed("crc32", 3), {}, hashed("crc32"), True),
        (hashed("crc32", 3), {"time_ms": -1}, hashed("crc32"), True),
        (hashed("crc32", 3), {"as_new": True}, hashed("crc32"), False),
        (hashed("crc32"), {"named": "murmur2"}, hashed("murmur2"), False),
        (hashed("crc32"), {"partition": 2}, [2] * 30, False),
        (BY_HAND, {}, BY_HAND, False),
        (BY_HAND, {"as_new": True}, hashed("murmur2"), True),
        ([4] * 30, {"time_ms": -1}, [4] * 30, False),
        ([*BY_HAND[1:], 4], {"time_ms": 0}, hashed("murmur2"), True),
        ([1, 6], {"keys": [None, None]}, [1, 2], True),
    ],
)
def test_a_line_keeps_its_partition_unless_its_key_belongs_elsewhere(monkeypatch, carried, options, expected, warns):
    assert (load(monkeypatch, warnings := [], carried, **options), bool(warnings)) == (expected, warns)


def test_keys_with_another_schema_id_move_by_the_hash_of_their_former_bytes(monkeypatch):
    changed = [ChangedKey(b"new " + key) for key in KEYS]
    for key, former in zip(changed, KEYS, strict=True):
        key.former = former
    assert load(monkeypatch, [], hashed("crc32"), changed) == [partition_for(key, 4, "crc32") for key in changed]


@pytest.mark.parametrize(("carried", "count"), [([0, 0], 0), ([0, 1], 1)])
def test_a_key_from_several_partitions_is_reported(monkeypatch, carried, count):
    load(monkeypatch, warnings := [], carried, [b"k", b"k"], named="crc32")
    assert len(warnings) == count


def new_checks():
    checks = LoadChecks(SimpleNamespace(cluster=None), "t", as_new=False, id_parts=(), has_masks=False)
    checks.target.exists = True
    return checks


@pytest.mark.parametrize(
    ("line", "separator", "name", "kinds"),
    [
        (b'{"topic":"t","partition":0,"offset":1,"key":null,"value":"a"}', None, "-", ["wrong-format"]),
        (b'{"topic":"t","value":"a"}', None, "-", []),
        (b"a,b", b",", "A.CSV", ["format-doubtful"]),
        (b'"a",b', b",", "-", ["wrong-format"]),
        (b'"a"\tb', b"\t", "-", ["format-doubtful"]),
        (b'"a"\tb', b"\t", "a.tsv", ["wrong-format"]),
        (b"a,b", b",", "-", []),
        (b"a:b", b":", "a.csv", []),
    ],
)
def test_an_export_or_a_table_that_is_read_as_plain_lines_is_found(line, separator, name, kinds):
    (checks := new_checks()).see_first_line(line, name, separator)
    assert [found.kind for found in checks.findings(is_whole=True)] == kinds


def line_of(source, origin=None, *, is_masked=False):
    headers = origin_headers((origin, 0), Record(0, 0, None, None, ())) if origin else ()
    return SimpleNamespace(record=NewRecord(None, None, headers), source_topic=source, is_masked=is_masked)


@pytest.mark.parametrize(
    ("lines", "kinds"),
    [
        ([line_of("a"), line_of(""), line_of("a")], []),
        ([line_of("a"), line_of("b"), line_of("c")], ["topics-merged"]),
        ([line_of("a", is_masked=True)] * 2, ["masked-values"]),
        ([line_of("t", "orders")], []),
        ([line_of("dead", "t")], ["bookkeeping-kept"]),
    ],
)
def test_masks_merged_topics_and_dead_letters_are_found_once(lines, kinds):
    checks, found = new_checks(), []
    for line in lines:
        checks.see([(line, 1)])
        found += checks.findings(is_whole=False)
    assert [entry.kind for entry in found] == kinds
