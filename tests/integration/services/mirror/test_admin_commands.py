"""Status, groups, translation, failover, resumption and deletion of mirrors between two real nodes."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from support.clients.live_groups import dead_member
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.clusters.registry import avro_record, running_registry
from support.command_runner import CommandResult, run_command
from support.waiting import wait_until

from logctl.cli.completion.complete import answer
from logctl.client.deadline import Deadline
from logctl.common.errors import Unreachable
from logctl.services.mirror.admin import actions, catch_up
from logctl.services.mirror.admin.backlog import MirrorBacklog, count_backlog

QUIET = ("--quiet-period", "1ms")
_numbers = itertools.count(1)


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


class Case:
    """A mirror with a topic and a group of its own, all of one name."""

    def __init__(self, pair: ClusterPair) -> None:
        self.pair, self.source, self.target = pair, pair.source, pair.target
        self.name = f"case{next(_numbers)}"
        self.options = ("--mirror", self.name, "--topic", self.name, "--group", f"{self.name}*")

    def copy(self, code: int = 0) -> None:
        self.pair.run_once(*self.options, code=code)

    def running(self, folder: Path) -> MirrorProcess:
        return MirrorProcess(folder, self.source.address, self.target.address, *self.options)

    def logctl(self, verb: str, *words: str, code: int = 0) -> CommandResult:
        name = ("--mirror", self.name) if verb in ("translate", "resume") else (self.name,)
        return self.target.logctl("mirror", verb, *name, *words, code=code)

    def status(self, *words: str, code: int = 0) -> list[dict[str, Any]]:
        return self.logctl("status", *words, "-o", "json", code=code).json["topics"]

    @property
    def is_failed_over(self) -> bool:
        return self.target.control(self.name).phase.is_failed_over

    def commit(self, side: MirrorSide, offset: int, group: str = "") -> None:
        with _consumer(side, group or self.name) as consumer:
            consumer.commit(offsets=[TopicPartition(self.name, 0, offset)], asynchronous=False)

    def committed(self, group: str = "") -> int:
        with _consumer(self.target, group or self.name) as consumer:
            return consumer.committed([TopicPartition(self.name, 0)], PATIENCE_S)[0].offset

    def next_value(self) -> bytes:
        """The record that the group reads first on the target."""
        offset = self.committed()
        return next(bytes(one.value) for one in self.target.records(self.name)[0] if one.offset >= offset)

    def begin(self, *values: bytes) -> Producer:
        settings = {"bootstrap.servers": self.source.address, "transactional.id": f"t{next(_numbers)}", "log_level": 0}
        producer = Producer(settings)
        producer.init_transactions(PATIENCE_S)
        producer.begin_transaction()
        producer.list_topics(self.name, PATIENCE_S)
        for value in values:
            producer.produce(self.name, value, partition=0)
        assert producer.flush(PATIENCE_S) == 0
        return producer

    def end(self, producer: Producer, *, commit: bool) -> None:
        (producer.commit_transaction if commit else producer.abort_transaction)(PATIENCE_S)

        def is_stable() -> bool:
            listed = self.source.logctl("txn", "producers", "--topic", self.name, "--open", "-o", "json")
            return not listed.json["producers"]

        wait_until(is_stable, "the transaction's marker", PATIENCE_S)


@contextmanager
def _consumer(side: MirrorSide, group: str) -> Iterator[Consumer]:
    consumer = Consumer({"bootstrap.servers": side.address, "group.id": group, "enable.auto.commit": False})
    try:
        yield consumer
    finally:
        consumer.close()


@pytest.fixture
def case(pair: ClusterPair, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Case:
    """The source has the offsets 3 to 9, so that offsets differ between the clusters. Nothing is copied yet."""
    for kind in ("config", "state", "cache"):
        monkeypatch.setenv(f"XDG_{kind.upper()}_HOME", str(tmp_path / kind))
    case = Case(pair)
    case.source.create(case.name, 1, {"message.timestamp.type": "LogAppendTime"})
    case.source.fill(case.name, 10)
    case.source.admin.delete_before(case.name, 0, 3)
    return case


def test_status_counts_records_but_no_markers_or_aborted_records(case: Case) -> None:
    case.copy()
    assert [(row["behind"], row["is_exact"], row["behind_ms"]) for row in case.status()] == [(0, True, 0)]
    case.end(case.begin(b"a", b"b", b"c"), commit=False)
    case.end(case.begin(b"d", b"e"), commit=True)
    [row] = case.status("--partitions")
    assert (row["lag"], row["behind"], row["is_exact"], row["state"]) == (7, 2, True, "unassigned")
    assert (row["source_offset"], row["source_end"]) == (10, 17)
    assert row["behind_ms"] > 0
    assert "would lose 2 records now" in case.logctl("status").err

    producer = case.begin(b"f")
    assert [(row["behind"], row["is_exact"]) for row in case.status()] == [(3, False)]
    assert "<=3" in case.logctl("status").out
    case.end(producer, commit=False)

    with case.source.cluster() as cluster:
        cluster.refresh(Deadline(PATIENCE_S), [case.name])
        unread = count_backlog(cluster, {(case.name, 0): (10, 17)}, Deadline(PATIENCE_S), max_bytes=0)
        assert unread == {(case.name, 0): MirrorBacklog(7, False)}
        assert count_backlog(cluster, {(case.name, 0): (5, 8)}, Deadline(PATIENCE_S))[case.name, 0][:2] == (3, True)


def test_status_without_the_source_shows_the_last_report_and_its_age(case: Case) -> None:
    case.copy()
    case.source.fill(case.name, 5)
    [row] = case.status("--source-lost")
    assert (row["behind"], row["is_exact"]) == (0, False)
    assert row["age_ms"] > 0
    shown = case.logctl("status", "--source-lost")
    assert "newer records are not counted" in shown.err
    assert " 0? " in shown.out
    listed = {one["name"]: one for one in case.target.logctl("mirror", "list", "-o", "json").json["mirrors"]}
    assert (listed[case.name]["state"], listed[case.name]["lag"]) == ("unassigned", None)
    other = case.logctl("status", "--from", case.target.address, code=2)
    assert f"but the source of mirror {case.name} is cluster" in other.err


def test_a_partition_that_the_mirror_has_not_found_counts_as_behind(case: Case) -> None:
    case.copy()
    case.source.admin.grow(case.name, 2)
    case.source.fill(case.name, 4, partition=1)
    assert [(row["partitions"], row["behind"]) for row in case.status()] == [(2, 4)]
    assert "no instance of the mirror runs" in case.logctl("failover", "-y", code=1).err


def test_offsets_are_translated_and_groups_are_listed(case: Case) -> None:
    case.commit(case.source, 5)
    case.copy()
    [exact] = case.logctl("translate", f"{case.name}:0=5", "-o", "json").json["offsets"]
    assert (exact["target_offset"], exact["is_exact"]) == (2, True)
    inexact = case.logctl("translate", f"{case.name}:0=99", f"{case.name}:7=0", "-o", "json", code=1)
    ahead, unknown = inexact.json["offsets"]
    assert (ahead["is_exact"], unknown["target_offset"]) == (False, None)
    assert "TOPIC:PARTITION=OFFSET" in case.logctl("translate", f"{case.name}:0=-1", code=2).err
    assert f"{case.name}\t" in answer(["mirror", "groups", "--to", case.target.address, ""])
    case.commit(case.source, 7)
    for words, expected in (((), (7, 4, 2, "move")), (("--source-lost",), (5, 2, 2, "in_sync"))):
        [row] = case.logctl("groups", *words, "-o", "json").json["groups"]
        assert (row["source_offset"], row["translated_offset"], row["target_offset"], row["verdict"]) == expected


def test_a_planned_failover_waits_stops_the_mirror_and_moves_the_group(case: Case, tmp_path: Path) -> None:
    case.copy()
    with case.running(tmp_path) as mirror:
        wait_until(lambda: case.status()[0]["state"] == "current", "a running instance", PATIENCE_S)
        assert "while its instances run" in case.logctl("delete", "-y", code=1).err
        case.source.fill(case.name, 5, first=10)
        case.commit(case.source, 12)
        assert f"group {case.name}: 1 partition" in case.logctl("failover", "--dry-run").out
        assert not case.is_failed_over
        done = case.logctl("failover", *QUIET, "--leave-open", "--confirm", case.name)
        mirror.wait()
    assert f"moved the offsets of group {case.name} to the target cluster in 1 partition" in done.err
    case.pair.assert_equal(case.name)
    assert case.next_value() == b"v12"
    assert case.target.admin.value("topic", case.name, "message.timestamp.type") == "LogAppendTime"
    assert "nothing to do" in case.logctl("failover", "-y").err
    case.source.fill(case.name, 1)
    assert [(row["state"], row["behind"]) for row in case.status()] == [("failed-over", 1)]

    case.logctl("delete", "-y")
    assert {topic for topic in case.target.topics() if f"{case.name}." in f"{topic}."} == {case.name}
    assert case.next_value() == b"v12"
    assert "does not exist" in case.logctl("delete", "-y", code=1).err
    case.logctl("delete", "--if-exists", "-y")


def test_a_failover_is_refused_while_a_group_is_active_on_the_source(case: Case) -> None:
    case.commit(case.source, 5)
    case.copy()
    dead_member(case.source.address, case.name, case.name)
    assert f"group {case.name} has members on the source" in case.logctl("failover", "-y", code=1).err
    assert not case.is_failed_over


def test_a_failover_waits_for_an_open_transaction_but_not_for_its_marker(case: Case) -> None:
    case.copy()
    producer = case.begin(b"a")
    words = ("mirror", "failover", case.name, "--to", case.target.address, *QUIET, "-y")
    with pytest.MonkeyPatch.context() as patched:  # no patience, but the usual time for requests
        patched.setattr(catch_up, "Deadline", lambda timeout_s: Deadline(0))
        refused = run_command(*words)
    assert refused.code == 1
    assert f"a transaction is open in partition {case.name}:0" in refused.err
    assert not case.is_failed_over
    case.end(producer, commit=False)
    case.commit(case.source, 12)
    case.logctl("failover", *QUIET, "-y")
    assert case.committed() >= 7


@pytest.mark.parametrize("has_offset", [True, False])
def test_a_failover_waits_for_offsets_in_an_open_transaction(case: Case, has_offset: bool) -> None:
    if has_offset:
        case.commit(case.source, 4)
    case.copy()
    producer = case.begin()
    with _consumer(case.source, case.name) as consumer:
        offsets = [TopicPartition(case.name, 0, 8)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), PATIENCE_S)
    with pytest.MonkeyPatch.context() as patched:
        patched.setattr(catch_up, "Deadline", lambda timeout_s: Deadline(0))
        refused = case.logctl("failover", *QUIET, "-y", code=1)
    assert f"an open transaction on the source cluster has pending offsets of group {case.name}" in refused.err
    producer.commit_transaction(PATIENCE_S)
    case.logctl("failover", *QUIET, "-y")
    assert case.next_value() == b"v8"


def test_a_record_that_arrives_while_the_mirror_is_fenced_keeps_the_mirror_active(
    case: Case, monkeypatch: pytest.MonkeyPatch
) -> None:
    case.commit(case.source, 5)
    case.copy()
    seal_topics = actions.seal_topics
    with monkeypatch.context() as patched:
        patched.setattr(actions, "seal_topics", lambda *given: (case.source.fill(case.name, 1), seal_topics(*given)))
        refused = case.logctl("failover", *QUIET, "-y", code=1)
    assert f"{case.name}:0 still receives records" in refused.err
    assert "the mirror is active again" in refused.err
    assert case.target.admin.value("topic", case.name, "message.timestamp.type") == "CreateTime"
    case.source.fill(case.name, 1)  # the source is open again
    case.copy()
    case.logctl("failover", *QUIET, "-y")
    case.pair.assert_equal(case.name)


@pytest.mark.parametrize(
    ("broken", "by_journal"), [("fence_slots", False), ("commit_groups", False), ("write_stage", True)]
)
def test_an_interrupted_failover_is_completed(
    case: Case, broken: str, by_journal: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(*_: object) -> None:
        raise Unreachable("the target does not answer")

    case.copy()
    case.commit(case.source, 8)
    with monkeypatch.context() as patched:
        patched.setattr(actions, broken, fail)
        assert run_command("mirror", "failover", case.name, "--to", case.target.address, *QUIET, "-y").code
    assert "the failover is incomplete" in case.logctl("status").err
    if by_journal:
        [plan_id] = run_command("audit", "list", "-o", "name").out.split()
        case.target.logctl("audit", "resume", plan_id, "-y")
    else:
        case.logctl("failover", *QUIET, "-y")
    assert case.next_value() == b"v8"
    assert "incomplete" not in case.logctl("status").err


def test_a_failover_needs_the_schemas_that_were_registered_last(case: Case) -> None:
    with running_registry() as old, running_registry() as new:
        for name, side, registry in (("old", case.source, old), ("new", case.target, new)):
            added = run_command("context", "add", name, "-b", side.address, "-X", f"schema.registry.url={registry.url}")
            assert added.code == 0, added.err
        run = ("mirror", "run", "--from", "old", "--to", "new", *case.options, "--schemas", "--once")
        failover = ("mirror", "failover", case.name, "--to", "new", *QUIET, "-y")
        assert run_command(*run).code == 0
        old.register(f"{case.name}-value", avro_record("a"))
        assert f"subject {case.name}-value has a schema that is not copied" in run_command(*failover).err
        assert not case.is_failed_over
        assert run_command(*run).code == 0
        assert run_command(*failover).code == 0


def test_a_setting_that_changed_since_the_plan_is_not_lost(case: Case, tmp_path: Path) -> None:
    limit, plan_file = "message.timestamp.before.max.ms", tmp_path / "plan.json"
    case.copy()
    plan_file.write_text(case.logctl("failover", *QUIET, "--dry-run", "-o", "json").out)
    case.source.admin.change("topic", case.name, {limit: "86400000"})
    assert f"has not copied the latest changes of topic {case.name}" in case.logctl("failover", "-y", code=1).err
    case.copy()
    stale = run_command("mirror", "failover", "--to", case.target.address, "--plan", str(plan_file), "-y")
    assert "have changed since the preview" in stale.err
    case.logctl("failover", *QUIET, "-y")
    assert case.target.admin.value("topic", case.name, limit) == "86400000"


def test_groups_with_members_or_own_offsets_on_the_target_are_not_moved(case: Case) -> None:
    active, own = f"{case.name}-active", f"{case.name}-own"
    case.copy()
    for group in (active, own):
        case.commit(case.target, 1, group)
        case.commit(case.source, 8, group)
    dead_member(case.target.address, active, case.name)
    case.copy()
    assert (
        f"group {own} is not moved to the target cluster: the committed offsets"
        in run_command("mirror", "status", case.name, "--to", case.target.address).err
    )
    leave = ("--leave", f"group:{active}")
    assert " ".join(leave) in case.logctl("failover", *QUIET, "-y", code=1).err
    refused = case.logctl("failover", *QUIET, *leave, "-y", code=1)
    assert f"group {own} is not moved to the target cluster: the committed offsets" in refused.err
    assert "--exclude-group" in refused.err
    assert not case.is_failed_over
    case.pair.run_once(*case.options, "--exclude-group", own)
    done = case.logctl("failover", *QUIET, *leave, "-y")
    assert done.err.count(f"the offsets of group {active} are not copied: the group has members on the target") == 1
    assert (case.committed(active), case.committed(own)) == (1, 1)


def test_a_failover_without_the_source_reports_each_group(case: Case) -> None:
    case.commit(case.source, 6)
    case.copy()
    case.source.fill(case.name, 5, first=10)
    case.commit(case.source, 14)
    case.source.node.pause()
    try:
        preview = case.logctl("failover", "--source-lost", "--dry-run")
        done = case.logctl("failover", "--source-lost", "-y", "-o", "json")
    finally:
        case.source.node.resume()
    assert "the group may consume up to" in preview.out
    [group] = [change["now"] for change in done.json["changes"] if change["kind"] == "mirror-group"]
    assert group["offsets"] == {f"{case.name}-0": 3}
    assert group["read_again"] == 4
    assert case.next_value() == b"v6"
    assert case.target.control(case.name).phase.is_source_lost
    assert [row["behind"] for row in case.status()] == [5]


def test_resume_previews_and_accepts_the_loss_of_expired_records(case: Case, tmp_path: Path) -> None:
    case.copy()
    assert "nothing to do" in case.logctl("resume", case.name, "-y").err
    case.source.fill(case.name, 5, first=10)
    case.source.admin.delete_before(case.name, 0, 13)
    assert [row["cause"] for row in case.status(code=1)] == ["records_expired"]
    assert "copying has stopped in 1 partition" in case.logctl("failover", "-y", code=1).err
    with case.running(tmp_path):
        wait_until(lambda: case.target.control(case.name).partitions[case.name, 0].stop, "the stop", PATIENCE_S)
        assert "3 source offsets will be skipped and never copied" in case.logctl("resume", case.name, "--dry-run").out
        assert "does not copy partition 4" in case.logctl("resume", f"{case.name}:4", "-y", code=1).err
        assert f"has resumed copying {case.name}:0" in case.logctl("resume", case.name, "-y").err
        wait_until(lambda: case.status()[0]["state"] == "current", "the remaining records", PATIENCE_S)
    assert [bytes(one.value) for one in case.target.records(case.name)[0]][-3:] == [b"v9", b"v13", b"v14"]
    assert case.status()[0]["skipped"] == 3
