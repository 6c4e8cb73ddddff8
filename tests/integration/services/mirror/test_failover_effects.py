"""What the previews say of kept records, of trims and of tiering, and that the printed commands work."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import Producer
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorSide, cluster_pair
from support.command_runner import run_command
from support.waiting import settles

from logctl.wire.records import NewRecord


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ClusterPair]:
    with cluster_pair(tmp_path_factory.mktemp("pair")) as pair:
        yield pair


def previewed(side: MirrorSide, kind: str, *words: str) -> list[dict[str, Any]]:
    plan = side.logctl("mirror", *words, "--dry-run", "-o", "json").json
    return [entry for entry in plan.get("consequences", ()) if entry["kind"] == kind]


def follow(consequence: dict[str, Any], *options: str) -> str:
    (command,) = re.findall(r"`logctl ([^`]+)`", consequence["advice"])
    done = run_command(*shlex.split(command), *options)
    assert done.code == 0, done.err
    return done.out


def test_a_group_that_passes_kept_records_is_named(pair: ClusterPair) -> None:
    a, b = pair
    options = "--mirror", "pay", "--topic", "pay"
    a.create("pay")
    a.fill("pay", 10)
    a.logctl("record", "consume", "pay", "--group", "pg")
    pair.run_once(*options)
    a.fill("pay", 5, first=10)
    b.logctl("mirror", "failover", "pay", "--source-lost", "-y")
    b.fill("pay", 5, first=15)
    b.logctl("record", "consume", "pay", "--group", "pg")
    pair.back.run_once(*options, code=1)
    (at_resume,) = previewed(a, "kept-records-passed", "resume", "pay", "--mirror", "pay")
    a.logctl("mirror", "resume", "pay", "--mirror", "pay", "-y")
    pair.back.run_once(*options)
    (at_failover,) = previewed(a, "kept-records-passed", "failover", "pay")
    assert ["replay nothing" in entry["advice"] for entry in (at_resume, at_failover)] == [True, False]
    for entry in (at_resume, at_failover):
        assert "group pg past up to 5 kept records" in entry["message"]
        assert "offsets 10 to 14 of pay:0" in entry["message"]
        assert len(follow(entry).splitlines()) == 5


def fail_back_after_loss(pair: ClusterPair, topic: str, *, read_to: int, on_standby: tuple[str, ...]) -> str:
    """Lose five records on A, where the group has read up to `read_to`, and copy five newer records back from B.
    `on_standby` is the group's command on B. Return the output of `mirror resume`."""
    a, b = pair
    options = "--mirror", topic, "--topic", topic, "--group", topic
    a.create(topic)
    a.fill(topic, 10)
    a.logctl("record", "consume", topic, "--group", topic)
    pair.run_once(*options)
    a.fill(topic, 5, first=10)
    a.logctl("group", "reset", topic, "--topic", topic, "--to-offset", str(read_to), "-y")
    b.logctl("mirror", "failover", topic, "--source-lost", "-y")
    b.fill(topic, 5, first=15)
    if on_standby:
        b.logctl(*on_standby)
    pair.back.run_once(*options, code=1)
    resumed = a.logctl("mirror", "resume", topic, "--mirror", topic, "-y")
    pair.back.run_once(*options)
    return resumed.out + resumed.err


def records_after_failback(side: MirrorSide, topic: str) -> int:
    side.logctl("mirror", "failover", topic, "--quiet-period", "1ms", "-y")
    return len(side.logctl("record", "consume", topic, "--group", topic, "-o", "json").out.splitlines())


@pytest.mark.parametrize(
    ("read_to", "reads_on_standby", "passed", "unread"),
    [(15, True, [], 0), (15, False, [], 5), (12, True, ["0:12-15"], 0), (12, False, [], 8)],
)
def test_a_group_does_not_read_kept_records_again(
    pair: ClusterPair, read_to: int, reads_on_standby: bool, passed: list[str], unread: int
) -> None:
    topic = f"ship-{read_to}-{unread}"
    reading = ("record", "consume", topic, "--group", topic) if reads_on_standby else ()
    resumed = fail_back_after_loss(pair, topic, read_to=read_to, on_standby=reading)
    assert ("kept records that only the target has" in resumed) == (read_to < 15)
    warnings = previewed(pair.source, "kept-records-passed", "failover", topic)
    assert [re.findall(r"--offsets (\S+)", entry["advice"])[0] for entry in warnings] == passed
    assert records_after_failback(pair.source, topic) == unread


def test_a_reset_on_the_standby_is_carried_back_with_a_warning(pair: ClusterPair) -> None:
    reset = "group", "reset", "redo", "--topic", "redo", "--to-offset", "4", "-y"
    resumed = fail_back_after_loss(pair, "redo", read_to=15, on_standby=reset)
    assert "a later mirror in the opposite direction" in resumed
    (entry,) = previewed(pair.source, "kept-records-repeated", "failover", "redo")
    assert "reads up to 11 records again" in entry["message"]
    assert records_after_failback(pair.source, "redo") == 16
    follow(entry, "-y")
    assert len(pair.source.logctl("record", "consume", "redo", "--group", "redo", "-o", "json").out.splitlines()) == 5


def test_a_trim_of_the_source_is_named_and_an_expiry_is_not(pair: ClusterPair) -> None:
    a, b = pair
    a.create("sums")
    a.fill("sums", 4)
    a.create("sums-old")
    a.produce("sums-old", [NewRecord(None, b"old", timestamp=1000)])
    options = "--mirror", "sums", "--topic", "sums*"
    pair.run_once(*options)
    a.logctl("topic", "trim", "sums", "sums-old", "--to-latest", "-y")
    a.fill("sums", 4)
    pair.run_once(*options)
    (entry,) = previewed(b, "copies-not-trimmed", "failover", "sums")
    assert previewed(b, "copies-not-trimmed", "failover", "sums", "--source-lost") == [entry]
    follow(entry, "-y")
    pair.assert_equal("sums")
    assert previewed(b, "copies-not-trimmed", "failover", "sums") == []


def test_a_copy_that_is_not_tiered_is_named(tmp_path: Path) -> None:
    store = {"remote.log.storage.system.enable": "true", "remote.log.storage.url": (tmp_path / "store").as_uri()}
    (tmp_path / "store").mkdir()
    with cluster_pair(tmp_path, store) as pair:
        pair.source.create("cold")
        pair.source.logctl("tier", "enable", "cold", "--local-retention", "1h", "--local-size", "1GB", "-y")
        pair.run_once("--mirror", "cold")
        (entry,) = previewed(pair.target, "copies-not-tiered", "failover", "cold")
        assert "logctl tier enable cold --local-retention 3600000ms --local-size " in entry["advice"]
        pair.target.logctl("mirror", "failover", "cold", "--quiet-period", "1ms", "-y")
        follow(entry, "-y")


def test_a_transaction_marker_is_no_kept_record(pair: ClusterPair) -> None:
    a, b = pair
    options = "--mirror", "marked", "--topic", "marked", "--group", "marked"
    a.create("marked")
    a.fill("marked", 10)
    a.logctl("record", "consume", "marked", "--group", "marked")
    pair.run_once(*options)
    producer = Producer({"bootstrap.servers": a.address, "transactional.id": "marked"})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce("marked", b"kept")
    producer.commit_transaction()
    settles(lambda: len(a.records("marked")[0]), 11, PATIENCE_S)
    a.logctl("group", "reset", "marked", "--topic", "marked", "--to-offset", "11", "-y")
    b.logctl("mirror", "failover", "marked", "--source-lost", "-y")
    b.fill("marked", 5, first=15)
    b.logctl("record", "consume", "marked", "--group", "marked")
    pair.back.run_once(*options, code=1)
    assert previewed(a, "kept-records-passed", "resume", "marked", "--mirror", "marked") == []


@pytest.mark.smoke
def test_dead_letters_from_before_a_failover_or_a_restore_go_back_only_on_request(pair: ClusterPair, tmp_path) -> None:
    def redrive(side: MirrorSide, *words: str, code: int = 0) -> int:
        side.logctl("record", "copy", "bills-dlt", "--to-origin", "-y", *words, code=code)
        return len(side.records("bills")[0])

    def set_aside(side: MirrorSide, offsets: str) -> None:
        side.logctl("record", "copy", "bills", "bills-dlt", "--create", "--origin-headers", "--offsets", offsets, "-y")

    (a, b), allow = pair, ("--allow", "repeats-unremembered")
    options = "--mirror", "bills", "--topic", "bills*"
    a.create("bills")
    a.fill("bills", 5)
    set_aside(a, "0:0-2")
    pair.run_once(*options)
    b.logctl("mirror", "failover", "bills", "--quiet-period", "1ms", "-y")
    assert [redrive(b, code=5), redrive(b, *allow), redrive(b)] == [5, 7, 7]
    pair.back.run_once(*options)
    a.logctl("mirror", "failover", "bills", "--quiet-period", "1ms", "-y")
    assert redrive(a, code=5) == 7

    store = "--store", str(tmp_path)
    b.create("notes")
    b.fill("notes", 2)
    b.logctl("record", "copy", "notes", "notes-dlt", "--create", "--origin-headers", "-y")
    b.logctl("backup", "create", "--topic", "notes-dlt", *store)
    b.logctl("record", "copy", "notes-dlt", "--to-origin", "-y")
    b.logctl("topic", "delete", "notes-dlt", "-y")
    b.logctl("backup", "restore", "--topic", "notes-dlt", *store, "-y")
    b.logctl("record", "copy", "notes-dlt", "--to-origin", "-y", code=5)
    assert len(b.records("notes")[0]) == 4
