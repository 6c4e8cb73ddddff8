"""Default consumers of librdkafka and of Java get each record once from the topics that logctl fills, although they
restart, and although the writer was killed, frozen, or of release 0.8.0."""

import random
from typing import NamedTuple

import pytest
from released.archives import released_program
from support.clients.default_consumers import read_by_java, read_by_librdkafka
from support.clusters.engine_matrix import APACHE, APACHE3, OURS, OURS3, only
from support.clusters.node import running_node
from support.clusters.registry_process import NODE_SETTINGS
from support.clusters.stopped_writers import frozen_writer, kill_writer
from support.command_runner import run_command
from support.shared.record_copies import Stored, read, write

from logctl.admin.copying import intent

COUNT = 600
BATCHES = {"batch.size": 60_000, "linger.ms": 200, "compression.type": "none"}
"""Too large to be merged, so that each partition takes about ten requests."""


class Writer(NamedTuple):
    """`words`: the command that fills the topic, and that continues an interrupted run."""

    topic: str
    words: list[str]


def run(*words):
    done = run_command(*words, "--timeout", "2m")
    assert done.code == 0, done.out + done.err
    return done


@pytest.fixture(scope="module")
def records():
    rng = random.Random(1)
    return [Stored(n % 2, b"%d" % n, b"%04d-%s" % (n, rng.randbytes(1000).hex().encode())) for n in range(COUNT)]


@pytest.fixture(params=["mirror", "restore", "copy"])
def writer(request, logctl, cluster, fresh, home, records):
    name, here = fresh("exact"), ("-b", cluster.bootstrap)
    shape = "--partitions", "2", "--replication-factor", str(cluster.nodes)
    if request.param == "mirror":
        with running_node(home / "source", NODE_SETTINGS) as node:
            run("topic", "create", name, "--partitions", "2", "-b", node.address)
            write(node.address, name, records, **BATCHES)
            sides = ["--from", node.address, "--to", cluster.bootstrap, "--mirror", name, "--source-alias", name]
            try:
                logctl("topic", "create", name, *shape)
                yield Writer(name, ["mirror", "run", *sides, "--once"])
            finally:  # other tests expect a healthy cluster
                logctl("mirror", "delete", name, "--if-exists", "-y", "--force")
                logctl("topic", "delete", "heartbeats", f"{name}.checkpoints.internal", "--if-exists", "-y")
        return
    logctl("topic", "create", source := fresh("source"), *shape)
    write(cluster.bootstrap, source, records, **BATCHES)
    if request.param == "restore":
        (home / "store").mkdir()
        logctl("backup", "create", "--topic", source, "--store", str(home / "store"))
        yield Writer(
            name, ["backup", "restore", "--topic", source, "--as", name, "--store", str(home / "store"), "-y", *here]
        )
    else:
        logctl("topic", "create", name, "--partitions", "3", *shape[2:])
        yield Writer(name, ["record", "copy", source, name, "-y", *here])


def assert_read_once(cluster, topic, records, *, has_markers=False):
    expected = [record.value for record in records]
    assert sorted(record.value for record in read(cluster.bootstrap, topic)) == expected
    if not has_markers:
        assert sorted(read_by_librdkafka(cluster.bootstrap, topic, COUNT // 3 + 1)) == expected
        assert sorted(read_by_java(cluster.bootstrap, topic, COUNT)) == expected


@only(OURS, APACHE)
@pytest.mark.java
def test_a_writer_that_is_killed_before_and_after_its_writes(cluster, writer, records, home):
    for moment, count in ("before", 1), ("after", 1), ("before", 3), ("after", 2):
        kill_writer(home / "state", writer.words, writer.topic, moment, count)
    run(*writer.words)
    assert_read_once(cluster, writer.topic, records)


@only(OURS, APACHE)
@pytest.mark.java
def test_a_frozen_writer_that_wakes_after_its_successor_on_another_machine(cluster, writer, records, home, monkeypatch):
    monkeypatch.setattr(intent, "LEASE_S", 0.0)
    with frozen_writer(home / "other", writer.words, writer.topic, "before", 3) as frozen:
        run(*writer.words)
        frozen.wake()
    assert_read_once(cluster, writer.topic, records)


@only(OURS3, APACHE3)
@pytest.mark.java
def test_a_writer_whose_leaders_change(logctl, cluster, writer, records, home):
    with frozen_writer(home / "state", writer.words, writer.topic, "after", 2) as frozen:
        for row in logctl("partition", "list", "--topic", writer.topic, "-o", "json").json["partitions"]:
            place, leader = f"{writer.topic}:{row['partition']}", str(row["leader"] % 3 + 1)
            logctl("partition", "transfer-leader", place, "--to", leader, "-y")
        assert frozen.wake() == 0, frozen.output
    assert_read_once(cluster, writer.topic, records)


@only(OURS, APACHE)
def test_the_work_of_a_killed_writer_of_0_8_0_is_finished(cluster, writer, records, home):
    (program := home / "released").mkdir()
    kill_writer(home / "state", writer.words, writer.topic, "after", 3, **released_program("v0.8.0", program))
    run(*writer.words)
    assert_read_once(cluster, writer.topic, records, has_markers=True)
