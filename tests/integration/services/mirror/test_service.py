"""`mirror run` between two real nodes: single passes, the definition, and several instances with faults."""

from __future__ import annotations

import threading
from contextlib import contextmanager

import pytest
from support.clients.committed import Committed
from support.clusters.mirrors import PATIENCE_S, MirrorProcess, cluster_pair
from support.clusters.services import logctl, states
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions
from logctl.client.producing.transactions import TransactionalProducer
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.control import ControlWriter, MirrorPhase, fence_slots, running_instances
from logctl.services.mirror.model.names import transactional_id
from logctl.services.mirror.model.progress import StopCause
from logctl.wire.records import NewRecord


@pytest.fixture(scope="module")
def pair(tmp_path_factory):
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


def only(name):
    """The options of a mirror that has the topics with its own name as their prefix."""
    return "--mirror", name, "--topic", f"{name}*"


def instance(pair, folder, name, *options):
    return MirrorProcess(folder, pair.source.address, pair.target.address, *only(name), *options)


def shares(pair, name):
    """The number of partitions in the status of each instance."""
    return sorted(len(status.partitions) for status in pair.target.control(name).instances.values())


def copied(pair, topic):
    return sum(map(len, pair.target.records(topic).values()))


def wait_for_more(pair, topic):
    """Until every partition of the copy has grown."""
    before = {number: len(records) for number, records in pair.target.records(topic).items()}

    def has_grown():
        now = pair.target.records(topic)
        return len(now) == 4 and all(len(now[number]) > before.get(number, 0) for number in now)

    wait_until(has_grown, f"more records in each partition of {topic}", PATIENCE_S)


@contextmanager
def steady_writes(pair, topic):
    done = threading.Event()

    def write():
        first = 0
        while not done.wait(0.03):
            pair.source.fill(topic, 20, first=first)
            first += 20

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        done.set()
        writer.join()


def test_a_single_pass_copies_to_the_ends_moves_groups_and_continues_later(pair):
    pair.source.create("pass", 3)
    pair.source.create("pass-empty")
    pair.source.fill("pass", 30, 0)
    pair.source.admin.delete_before("pass", 0, 10)
    Committed(pair.source.address, "readers").put("pass", {0: 25})
    planned = run_command(*pair.run_words(*only("pass"), "--dry-run"))
    assert (planned.code, "groups: readers" in planned.out) == (0, True), planned.err
    assert not [topic for topic in pair.target.topics() if "pass" in topic]
    first = pair.run_once(*only("pass"))
    assert "copied 20 records" in first.out
    assert "4 of 4 partitions in 2 topics" in first.out
    assert "for 1 of 1 consumer group" in first.out
    assert Committed(pair.target.address, "readers").look() == {0: 15}
    pair.source.fill("pass", 7, first=30)
    assert "copied 7 records" in pair.run_once(*only("pass")).out
    pair.assert_equal("pass")
    assert states() == {}
    assert not [topic for topic in pair.source.topics() if topic.startswith("__mirror")]


def test_a_single_pass_names_the_open_transaction_at_which_it_ends(pair):
    pair.source.create("held", 2)
    pair.source.fill("held", 3, 1)
    with pair.source.cluster() as cluster:
        producer = TransactionalProducer(cluster, "slow-writer", ProduceOptions(), now_ms)
        producer.init(Deadline(PATIENCE_S))
        producer.begin()
        producer.topic("held", Deadline(PATIENCE_S)).add(NewRecord(b"k", b"v"), 1, 1)
        producer.flush()
        pair.source.fill("held", 4, 1)
        first = pair.run_once(*only("held"))
        assert "1 of 2 partitions" in first.out
        assert "transaction slow-writer" in first.err
        assert "held:1 (offsets 3 to 7)" in first.err
        producer.commit()
    wait_until(lambda: len(pair.source.records("held")[1]) == 8, "the transaction's marker", PATIENCE_S)
    assert "2 of 2 partitions" in pair.run_once(*only("held")).out
    pair.assert_equal("held")


def test_a_single_pass_fails_for_a_stopped_partition_and_copies_the_others(pair):
    for side in pair:
        side.create("stop", 2)
        side.fill("stop", 3, 0)
    pair.source.fill("stop", 5, 1)
    done = pair.run_once(*only("stop"), code=1)
    assert "mirror stop is incomplete: 1 stopped partition" in done.err
    assert pair.target.contents("stop")[1] == pair.source.contents("stop")[1]
    assert pair.target.control("stop").partitions["stop", 0].stop.cause is StopCause.FOREIGN_RECORDS
    assert states() == {}


def test_one_cluster_under_two_addresses_and_options_without_effect_are_refused_before_any_write(pair):
    other_address = pair.target.address.replace("127.0.0.1", "localhost")
    done = run_command("mirror", "run", "--from", other_address, "--to", pair.target.address, *only("none"))
    assert (done.code, "the same cluster" in done.err) == (2, True)
    assert "cluster's schema registry" in pair.run_once(*only("none"), "--schemas", code=2).err
    assert not [topic for topic in pair.target.topics() if "none" in topic]


def test_a_running_instance_adopts_other_topics_but_no_prefix_and_ends_at_a_failover(pair, tmp_path):
    pair.source.create("defined", 2)
    pair.source.create("added", 2)
    pair.source.fill("added", 20)
    with instance(pair, tmp_path, "defined") as mirror:
        mirror.wait_for_log("is ready")
        assert "keeps the source's topic names" in pair.run_once(*only("defined"), "--prefix", code=2).err
        pair.run_once(*only("defined"), "--topic", "added")
        pair.assert_equal("added")
        mirror.wait_for_log("--topic defined* added (was defined*)")
        pair.source.admin.grow("added", 3)
        pair.source.fill("added", 5, 2)
        pair.wait_until_equal("added")
        with pair.target.cluster() as cluster:
            ControlWriter(cluster, "defined").write_phase(MirrorPhase(1), Deadline(PATIENCE_S))
            fence_slots(cluster, "defined", Deadline(PATIENCE_S))
            pair.source.fill("defined", 5)
            assert (mirror.wait(), "has failed over" in mirror.log) == (0, True)
            assert running_instances(cluster, "defined", Deadline(PATIENCE_S)) == []
    assert copied(pair, "defined") == 0
    assert "has failed over" in pair.run_once(*only("defined"), code=5).err


def test_a_new_generation_fences_a_slot_that_it_does_not_use(pair):
    pair.source.create("fenced")
    pair.run_once(*only("fenced"))
    with pair.target.cluster() as cluster:
        deadline = Deadline(PATIENCE_S)
        ControlWriter(cluster, "fenced").write_slots([5], deadline)
        paused = TransactionalProducer(cluster, transactional_id("fenced", 5), ProduceOptions(), now_ms)
        paused.init(deadline)
        paused.begin()
        paused.topic("fenced", deadline).add(NewRecord(b"k", b"from a paused instance"), 1, 0)
        paused.flush()
        pair.source.fill("fenced", 3)
        pair.run_once(*only("fenced"))
        with pytest.raises(OperationFailed):
            paused.commit()
    pair.assert_equal("fenced")


def test_a_single_pass_that_is_stopped_early_fails(pair, tmp_path):
    pair.source.create("slow")
    pair.source.produce("slow", [NewRecord(None, bytes(700_000))] * 4)
    with instance(pair, tmp_path, "slow", "--once", "--rate", "1KiB") as mirror:
        mirror.wait_for_log("Copying 1 of 1")
        mirror.process.terminate()
        assert (mirror.wait(), "stopped before it reached the source's end offsets" in mirror.log) == (1, True)


def test_a_killed_instance_goes_on_without_waiting_for_its_session(pair, tmp_path):
    pair.source.create("again", 4)
    with instance(pair, tmp_path, "again", "--session-timeout", "30m") as mirror:
        with steady_writes(pair, "again"):
            wait_for_more(pair, "again")
            mirror.kill()
            mirror.launch()
            mirror.wait_for_log("is ready", times=2)
        pair.wait_until_equal("again")
        mirror.stop()
    assert [status.state for status in pair.target.control("again").instances.values()] == ["stopped"]


def test_instances_share_partitions_and_copy_once_through_a_pause_and_a_kill(pair, tmp_path):
    pair.source.create("shared", 4)
    one, two = (instance(pair, tmp_path / name, "shared", "--session-timeout", "2s") for name in ("one", "two"))
    with one, two:
        with steady_writes(pair, "shared"):
            wait_until(lambda: shares(pair, "shared") == [2, 2], "two shares", PATIENCE_S)
            wait_for_more(pair, "shared")
            one.pause()
            wait_until(lambda: shares(pair, "shared") == [4], "the takeover from a paused instance", PATIENCE_S)
            wait_for_more(pair, "shared")
            one.resume()
            wait_until(lambda: shares(pair, "shared") == [2, 2], "two shares again", PATIENCE_S)
            wait_for_more(pair, "shared")
            two.kill()
            wait_until(lambda: shares(pair, "shared") == [4], "the takeover from a dead instance", PATIENCE_S)
        pair.wait_until_equal("shared")
        one.stop()
    pair.assert_equal("shared")


def test_a_detached_mirror_from_a_file_waits_for_a_source_that_is_away(pair, tmp_path):
    pair.source.create("away")
    text = f"from: {pair.source.address}\nto: {pair.target.address}\nmirror: away\ntopics: away\nstatus-interval: 200ms"
    (tmp_path / "m.yaml").write_text(text)

    def away():
        return [status.away for status in pair.target.control("away").instances.values()]

    logctl("mirror", "run", "-f", tmp_path / "m.yaml", "--detach")
    try:
        assert states() == {"mirror": "running"}
        pair.source.node.kill()
        wait_until(lambda: away() == ["source"], "the report of the source", PATIENCE_S)
        pair.source.node.start()
        pair.source.fill("away", 5)
        pair.wait_until_equal("away")
        wait_until(lambda: away() == [None], "the end of the report", PATIENCE_S)
    finally:
        run_command("service", "stop", "mirror")
    assert states() == {}
