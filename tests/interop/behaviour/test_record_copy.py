"""`record copy` on both engines. confluent-kafka writes the sources and reads the targets."""

import re
import signal

import pytest
from confluent_kafka import Producer
from support.change_laws.operator import Operator
from support.change_laws.record_steps import check_record_steps
from support.clusters.engine_matrix import OURS3, only
from support.shared.record_copies import Stored, numbered, read, signalled, write
from support.waiting import settles

pytestmark = only(OURS3, "apache")


@pytest.fixture
def topic(logctl, fresh, cluster):
    def create(partitions, records=(), *flags):
        logctl("topic", "create", name := fresh("copy"), "--partitions", str(partitions), *flags)
        write(cluster.bootstrap, name, records, **{"compression.type": "lz4"})
        return name

    return create


def test_a_copy_has_the_committed_records_unchanged(logctl, cluster, topic, fresh):
    odd = [Stored(0, None, b"\xff\0", [("a", None), ("a", b"\x80")]), Stored(1, b"gone", None), Stored(1, b"", b"")]
    source, target = topic(2, [*odd, *numbered(50, 2)]), fresh("copy")
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "transactional.id": source})
    producer.init_transactions(60)
    for end in (producer.abort_transaction, producer.commit_transaction, producer.flush):
        producer.begin_transaction()
        producer.produce(source, end.__name__, partition=0)
        producer.flush(60)
        end(60)
    settles(lambda: len(read(cluster.bootstrap, source)), 54)
    assert "open transaction" in logctl("record", "copy", source, target, "--create").err
    assert read(cluster.bootstrap, target) == read(cluster.bootstrap, source)
    producer.abort_transaction(60)


@pytest.mark.parametrize("seed", range(3, 7))
def test_a_repeated_load_or_copy_brings_the_committed_records_once_or_is_refused(cluster, fresh, tmp_path, seed):
    check_record_steps(Operator(tmp_path, cluster.bootstrap), fresh("law"), seed)


def test_a_copy_that_is_killed_and_interrupted_delivers_each_record_once(logctl, cluster, topic):
    source, target = topic(6, numbered(60, 6)), topic(6)
    words, expected = ["record", "copy", source, target, "-y", "-b", cluster.bootstrap], read(cluster.bootstrap, source)
    assert signalled(words, "offsets sent", 2, signal.SIGKILL) == -signal.SIGKILL
    write(cluster.bootstrap, source, numbered(10, 6))
    assert signalled(words, "committed", 2, signal.SIGKILL) == -signal.SIGKILL
    assert signalled(words, "batches acknowledged", 2, signal.SIGINT) == 130
    assert not re.search(r"logctl-copy-.*Ongoing", logctl("txn", "list").out)
    logctl("audit", "resume", "last", "-y")
    assert read(cluster.bootstrap, target, "read_uncommitted") == expected


@pytest.mark.parametrize("partitions", [1, 3])
def test_a_refused_record_is_named_and_the_hint_leaves_it_out(logctl, cluster, topic, partitions):
    source = topic(1, [*numbered(20), Stored(0, None, b"no key"), *numbered(20, first=20)])
    target = topic(partitions, (), "--config", "cleanup.policy=compact", "--config", "min.compaction.lag.ms=1d")

    def values():
        return sorted(int(record.value) for record in read(cluster.bootstrap, target))

    logctl("record", "copy", source, target, "-y", code=5)
    for _ in range(2):
        refusal = logctl("record", "copy", source, target, "--allow", "records-refused", "-y", code=1).err
        assert "partition 0, offset 20" in refusal
        assert values()[: 40 if partitions == 1 else 20] == list(range(20))  # other partitions take later records
    logctl("record", "copy", source, target, "-y", *re.search(r"--skip-record [\d:]+", refusal)[0].split())
    assert values() == list(range(40))
