"""The partitions that loaded lines get, and the warnings about the input of `record produce`."""

from types import SimpleNamespace

import pytest

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.copying.origins import origin_headers
from logctl.admin.records import key_placement
from logctl.admin.records.placement_rule import ChangedKey, PartitionerChoice
from logctl.admin.records.text import LineFormat
from logctl.cli.record import load_checks, source
from logctl.cli.record.key_routing import KeyRouter
from logctl.cli.shell import output
from logctl.client.producing.partitioner import partition_for
from logctl.wire.records import NewRecord, Record

KEYS = [b"k%d" % number for number in range(30)]
BY_HAND = [number % 4 for number in range(30)]


def hashed(partitioner, count=4):
    return [partition_for(key, count, partitioner) for key in KEYS]


@pytest.fixture
def warnings(monkeypatch):
    found = []
    monkeypatch.setattr(output, "warn", found.append)
    return found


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


def load(monkeypatch, carried, keys=KEYS, *, time_ms=5, partition=None, named=None, as_new=False):
    monkeypatch.setattr(key_placement, "newest_keys", lambda *_: set())
    monkeypatch.setattr(key_placement, "partition_count", lambda *_: 4)
    producer, progress = NotingProducer(), SimpleNamespace(clear=lambda: None)
    router = KeyRouter(None, producer, False, progress, bool, PartitionerChoice(named), as_new=as_new)
    for key, number in zip(keys, carried, strict=True):
        router.add(NewRecord(key, b"v", (), time_ms), 1, partition, number)
    router.release()
    router.report(repr)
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
def test_a_line_keeps_its_partition_unless_its_key_belongs_elsewhere(
    monkeypatch, warnings, carried, options, expected, warns
):
    assert (load(monkeypatch, carried, **options), bool(warnings)) == (expected, warns)


def test_keys_with_another_schema_id_move_by_the_hash_of_their_former_bytes(monkeypatch, warnings):
    changed = [ChangedKey(b"new " + key) for key in KEYS]
    for key, former in zip(changed, KEYS, strict=True):
        key.former = former
    assert load(monkeypatch, hashed("crc32"), changed) == [partition_for(key, 4, "crc32") for key in changed]


@pytest.mark.parametrize(("carried", "count"), [([0, 0], 0), ([0, 1], 1)])
def test_a_key_from_several_partitions_is_reported(monkeypatch, warnings, carried, count):
    load(monkeypatch, carried, [b"k", b"k"], named="crc32")
    assert len(warnings) == count


@pytest.mark.parametrize(
    ("line", "option"),
    [
        (b'{"topic":"t","partition":0,"offset":1,"key":null,"value":"a"}', "--json"),
        (b"topic;partition;offset;timestamp;key;value", "--csv"),
        (b'{"topic":"t","value":"a"}', None),
    ],
)
def test_an_export_that_is_read_as_plain_text_is_reported(line, option):
    assert format_warning(line, "file").split()[-1:] == [option] * bool(option)


@pytest.mark.parametrize(
    ("line", "separator", "name", "count"),
    [(b"a,b", b",", "A.CSV", 1), (b'"a",b', b",", "-", 1), (b"a,b", b",", "-", 0), (b"a:b", b":", "a.csv", 0)],
)
def test_a_key_separator_that_splits_a_table_is_reported(line, separator, name, count):
    assert bool(format_warning(line, name, separator)) == count


def format_warning(line, name, separator=None):
    return source._format_warning(line, name, source.Source((), None, None, False, LineFormat(separator), print))


def line_of(source, origin=None, *, is_masked=False):
    headers = origin_headers((origin, 0), Record(0, 0, None, None, ())) if origin else ()
    return SimpleNamespace(record=NewRecord(None, b"v", headers), source_topic=source, is_masked=is_masked)


@pytest.mark.parametrize(
    ("lines", "present", "kinds"),
    [
        ([line_of("a"), line_of(""), line_of("a")], [], set()),
        ([line_of("a"), line_of("b"), line_of("c")], [], {"topics"}),
        ([line_of("a", is_masked=True)] * 2, [], {"masked"}),
        ([line_of("t", "orders")], ["record"], {"dead-letter"}),
        ([line_of("t", "orders")], [], set()),
        ([line_of("dead", "t")], [], {"dead-letter"}),
        ([line_of("dead", "orders")], ["record"], set()),
    ],
)
def test_masks_merged_topics_and_dead_letters_warn_once(monkeypatch, lines, present, kinds):
    monkeypatch.setattr(load_checks, "newest_records", lambda *_: present)
    found = []
    checks = load_checks.LoadChecks(SimpleNamespace(cluster=None, front_end=FrontEnd(warn=found.append)), "t", ())
    for line in lines:
        checks.encoded(lambda parsed, _: parsed, line, 1)
    assert (checks._warned, len(found)) == (kinds, len(kinds))
