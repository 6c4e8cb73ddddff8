"""The writer of dead letters on one node: headers, contents, the topic's checks and failures."""

from __future__ import annotations

import pytest
from support.fakes import configs
from support.fakes.tier_node import TOPIC, TierNode
from support.generators.logs import append, end_transaction, numbered

from logctl.engine.broker.shares.dead_letters import DeadLetterCause, DeadLetterTotals
from logctl.engine.broker.shares.state.model import SharePartitionKey
from logctl.engine.log.disk import DiskFault
from logctl.wire.records import NewRecord, build_batch, iter_batches, iter_records

ENABLED = {"errors_deadletterqueue_group_enable": "true"}


class LetterNode(TierNode):
    """The group jobs reads the tiered topic `TOPIC`, and copies its dead letters to dlq.jobs."""

    def __init__(self, **settings):
        super().__init__(**settings)
        self.tiered(3)
        self.finished = []
        self.configure_group(topic_name="dlq.jobs", copy_record_enable="true")

    def configure_group(self, **given):
        configs.put(self, configs.GROUP, "jobs", **{f"errors_deadletterqueue_{key}": given[key] for key in given})

    def reject(self, first_offset, last_offset, partition=0, cause=DeadLetterCause.REJECTED):
        key = SharePartitionKey("jobs", self.broker.image.topics[TOPIC].topic_id, partition)
        self.broker.dead_letters.write(key, first_offset, last_offset, 2, cause, lambda: self.finished.append(key))

    def finish(self, count=1):
        """Run until so many more calls are done; returns the time that has passed."""
        start_ms, expected = self.now_ms, len(self.finished) + count
        self.run()
        while len(self.finished) < expected:
            assert self.now_ms - start_ms < 60_000
            self.run(100)
        assert len(self.finished) == expected
        return self.now_ms - start_ms

    def letters(self, partition=0):
        place = self.broker.replicas.get("dlq.jobs", partition).read(0, 1 << 30, 1 << 30, True)
        data = place.file.pread(place.length, place.position) if place else b""
        return [record for batch in iter_batches(data) for record in iter_records(batch)]

    @property
    def totals(self):
        totals = self.broker.dead_letters.totals["jobs"]
        return DeadLetterTotals(totals.written, totals.without_content, totals.dropped)


@pytest.fixture
def node():
    node = LetterNode()
    configs.create(node, "dlq.jobs", 2, max_message_bytes="2000", **ENABLED)
    return node


def offsets(letters):
    return [int(dict(letter.headers)["__dlq.errors.offset"]) for letter in letters]


@pytest.mark.parametrize("copies", [False, True])
def test_a_letter_has_apaches_headers_and_optionally_the_key_and_value(node, copies):
    node.configure_group(copy_record_enable=str(copies))
    records = [NewRecord(b"k%d" % number, b"v%d" % number, [("own", b"h")], 5) for number in range(3)]
    node.append(build_batch(records, compression="gzip"), 2)
    node.reject(1, 1, 2, DeadLetterCause.DELIVERY_LIMIT)
    node.finish()
    [letter] = node.letters(0)
    assert (letter.key, letter.value) == ((b"k1", b"v1") if copies else (None, None))
    assert [(name.removeprefix("__dlq.errors."), value.decode()) for name, value in letter.headers] == [
        ("topic", TOPIC),
        ("partition", "2"),
        ("offset", "1"),
        ("group", "jobs"),
        ("delivery.count", "2"),
        ("message", "Offset delivery count exceeded the threshold."),
    ]
    assert (letter.timestamp, node.totals) == (node.now_ms, DeadLetterTotals(written=1))


def test_contents_come_from_the_tier_and_the_local_log_in_batches_that_fit(node):
    values = node.write(20, 1)
    assert node.log(1).local_start_offset > 10
    node.reject(0, 8, 1)
    node.reject(9, 19, 1)
    node.finish(2)
    assert [letter.value for letter in node.letters(1)] == values
    assert offsets(node.letters(1)) == list(range(20))


def test_a_trimmed_or_oversized_record_gets_a_letter_without_content(node):
    node.configure(internal_segment_bytes="100000")
    values = [b"trimmed", b"x" * 1900, b"kept"]
    for value in values:
        node.append(build_batch([NewRecord(None, value, (), node.now_ms)]))
    node.log().delete_before(1)
    node.reject(0, 2)
    node.finish()
    assert [letter.value for letter in node.letters()] == [None, None, b"kept"]
    assert node.totals == DeadLetterTotals(written=1, without_content=2)


def test_a_compacted_record_gets_a_letter_without_content(node):
    compacted = {"cleanup_policy": "compact", "internal_segment_bytes": "1024", "min_cleanable_dirty_ratio": "0"}
    configs.create(node, "table", **compacted)
    for key in b"abbbbbbb":
        node.append(build_batch([NewRecord(bytes([key]), b"v" * 400, (), node.now_ms)]), topic="table")
    cleaner = node.broker.cleaner
    for _ in range(10):
        node.run(60_000)
    assert cleaner.totals.rounds
    key = SharePartitionKey("jobs", node.broker.image.topics["table"].topic_id, 0)
    node.broker.dead_letters.write(key, 0, 7, 1, DeadLetterCause.REJECTED, lambda: node.finished.append(key))
    node.finish()
    keys = [letter.key for letter in node.letters()]
    assert (keys[:3], keys[-1], offsets(node.letters())) == ([b"a", None, None], b"b", list(range(8)))
    node.broker.dead_letters.write(key, 0, 2, 5, DeadLetterCause.DELIVERY_LIMIT, lambda: node.finished.append(key))
    node.finish()
    assert offsets(node.letters())[8:] == [0]


@pytest.mark.parametrize("copies", [False, True])
@pytest.mark.parametrize("cause", DeadLetterCause)
def test_a_marker_gets_no_letter(node, copies, cause):
    node.configure_group(copy_record_enable=str(copies))
    append(node.log(), numbered(1, 0, 2, transactional=True))
    end_transaction(node.log(), 1, commit=True)
    node.reject(2, 2, cause=cause)
    node.finish()
    node.reject(0, 2, cause=cause)
    node.finish()
    assert (offsets(node.letters()), node.totals) == ([0, 1], DeadLetterTotals(written=2))


def test_a_record_of_the_dead_letter_topic_gets_no_letter(node):
    node.append(build_batch([NewRecord(None, b"v", (), node.now_ms)]), topic="dlq.jobs")
    key = SharePartitionKey("jobs", node.broker.image.topics["dlq.jobs"].topic_id, 0)
    node.broker.dead_letters.write(key, 0, 0, 1, DeadLetterCause.REJECTED, lambda: node.finished.append(key))
    node.finish()
    assert (len(node.letters()), len(node.said("shares")), node.totals) == (1, 1, DeadLetterTotals(dropped=1))


def test_a_compacted_topic_gets_the_letters_that_have_keys(node):
    configs.put(node, configs.TOPIC, "dlq.jobs", cleanup_policy="compact")
    node.append(build_batch([NewRecord(key, b"v", (), node.now_ms) for key in (b"a", None, b"c")]))
    node.reject(0, 2)
    node.finish()
    assert (offsets(node.letters()), node.totals) == ([0, 2], DeadLetterTotals(written=2, dropped=1))


def test_a_store_that_stays_away_delays_the_letter_and_costs_only_its_content(node):
    node.write(10)
    node.store.is_away = True
    node.reject(0, 0)
    assert node.finish() >= 15_000
    assert (offsets(node.letters()), node.totals) == ([0], DeadLetterTotals(without_content=1))


def test_a_call_is_done_only_when_its_letter_is_on_disk(node, monkeypatch):
    def refuse(appender):
        raise DiskFault("Writing to", appender.log.path, 28)

    node.write(1)
    node.reject(0, 0)
    node.broker.waiting.settle(node.now_ms)
    with monkeypatch.context() as full:
        full.setattr("logctl.engine.log.appender.Appender.write", refuse)
        assert node.broker.appends.write(node.now_ms)
    node.broker.waiting.settle(node.now_ms)
    assert node.finished == []
    node.finish()
    assert offsets(node.letters()) == [0]


@pytest.mark.parametrize(
    ("name", "topic_configs", "named"),
    [
        ("dlq.missing", None, "errors.deadletterqueue.auto.create.topics.enable"),
        ("dlq.plain", {}, "errors.deadletterqueue.group.enable"),
        ("letters", ENABLED, "errors.deadletterqueue.topic.name.prefix"),
        ("dlq.compacted", {"cleanup_policy": "compact", **ENABLED}, "key"),
    ],
)
def test_an_unfit_topic_drops_the_letters_at_once_and_is_logged_once(node, name, topic_configs, named):
    if topic_configs is not None:
        configs.create(node, name, **topic_configs)
    node.configure_group(topic_name=name)
    for offset in (0, 3):
        node.reject(offset, offset + 2)
        assert node.finish() == 0
    [line] = node.said("shares")
    assert named in line
    assert node.totals == DeadLetterTotals(dropped=6)


@pytest.mark.parametrize(("factor", "totals"), [("1", DeadLetterTotals(1)), ("3", DeadLetterTotals(dropped=1))])
def test_the_topic_is_created_where_that_is_enabled_and_possible(factor, totals):
    node = LetterNode(errors_deadletterqueue_auto_create_topics_enable="true", default_replication_factor=factor)
    node.write(1)
    node.reject(0, 0)
    assert node.finish() < 1000
    assert node.totals == totals


def test_dead_letters_need_a_topic_name_and_share_version_2(node):
    writer = node.broker.dead_letters
    assert (writer.is_enabled("jobs"), writer.is_enabled("other")) == (True, False)
    node.broker.metadata.image = node.broker.image._replace(features={"share.version": 1})
    assert not writer.is_enabled("jobs")
