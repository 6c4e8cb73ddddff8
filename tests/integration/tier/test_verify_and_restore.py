"""`tier verify`, `tier list` and `tier restore` with a real node."""

from __future__ import annotations

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from support.clients.tier_commands import TierCommands
from support.clusters.node import running_node
from support.clusters.tier import (
    LATEST,
    create_tiered,
    fill_tiered,
    listed_offset,
    numbered,
    read_values,
    stored_files,
    tier_settings,
    wait_until_remote,
    write_values,
)
from support.fakes.made_store import MadeTopic, batch_at, flip_byte, value_of
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.restoring.writer import PartitionAppender
from logctl.admin.tier import restore_run, store_contents
from logctl.admin.tier.store_access import reported_url
from logctl.admin.topics import tier_metadata
from logctl.common.errors import OperationFailed, UsageError
from logctl.tier.objects import MANIFEST, key_of
from logctl.tier.store import ObjectStore
from logctl.wire import records
from logctl.wire.checksum import crc32c


@pytest.fixture(scope="module")
def bucket(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("bucket")


@pytest.fixture(scope="module")
def address(tmp_path_factory: pytest.TempPathFactory, bucket: Path) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node"), tier_settings(bucket)) as node:
        yield node.address


@pytest.fixture
def logctl(address: str, tmp_path: Path) -> TierCommands:
    return TierCommands(address, tmp_path)


def findings(logctl: TierCommands, line: str) -> list[tuple[str, str]]:
    done = logctl(f"tier verify {line} -o json", code=None)
    found = [(one["kind"], Path(one["key"] or "").name) for one in done.json["topics"][0]["findings"]]
    assert done.code == bool(found), done.err
    return found


# -- verify ------------------------------------------------------------------------------------------------------------


def test_verify_finds_missing_damaged_and_orphaned_objects(logctl: TierCommands, address: str, bucket: Path) -> None:
    fill_tiered(address, "checked")
    (other := MadeTopic(bucket, "checked")).put_range(0, 1)
    output = logctl.text("tier verify checked")
    assert "checked: ok" in output
    assert "not checked: the content" in output
    assert f"possibly another cluster's: {other.folder}" in output
    shutil.rmtree(bucket / other.folder)
    assert findings(logctl, "checked --read-all") == []

    gone, short, flipped, *_ = stored_files(bucket, "checked")
    gone.rename(orphan := gone.with_name(f"{0:020d}-{'A' * 22}.log"))
    short.write_bytes(short.read_bytes()[:-1])
    flip_byte(flipped, 100)
    listed = [("missing", gone.name), ("damaged", short.name), ("orphaned", orphan.name)]
    assert findings(logctl, "checked") == listed
    assert findings(logctl, f"check* --read-all --tier {bucket}") == [*listed[:2], ("damaged", flipped.name), listed[2]]
    assert re.search("checked: 3 findings.*\nFINDING", logctl.text("tier verify", code=1))
    assert orphan.exists()
    assert "did you mean the topic checked" in logctl.text("tier verify checket", code=1)


def test_repair_uploads_local_segments_and_names_the_rest(logctl: TierCommands, address: str, bucket: Path) -> None:
    values = logctl.fill("mended", 60)
    logctl("tier enable mended --local-size 1GiB -y")
    count = len(stored_files(bucket, "mended"))
    write_values(address, "mended", more := numbered(60, 60))
    wait_until(lambda: logctl.tier("mended")["remote_segments"] > count + 2, "three more uploads")
    remote_only, *_, gone, flipped = stored_files(bucket, "mended")[: count + 2]
    sound = {path: path.read_bytes() for path in (remote_only, gone, flipped)}
    gone.unlink()
    flip_byte(flipped, 100)
    assert "--dry-run requires --repair" in logctl.text("tier verify mended --dry-run", code=2)
    preview = logctl.text("tier verify mended --repair --dry-run")
    assert (gone.name in preview, flipped.name in preview, gone.exists()) == (True, True, False)
    assert "repaired 2 remote segments" in logctl.text("tier verify mended --repair")
    assert "repair remote segments" in logctl.text("audit list")
    assert findings(logctl, "mended --read-all") == []
    assert "no missing or damaged object" in logctl.text("tier repair mended")

    gone.unlink()
    remote_only.unlink()
    assert remote_only.name in logctl.text("tier repair mended", code=4)
    assert remote_only.name in logctl.text("tier repair mended", code=1)
    remote_only.write_bytes(sound[remote_only])
    assert {path: path.read_bytes() for path in sound} == sound
    assert read_values(address, "mended") == values + more


def test_repair_believes_only_the_objects_that_it_reads(
    logctl: TierCommands, address: str, bucket: Path, tmp_path: Path
) -> None:
    """The broker's store is sound, and the command reads a copy of it."""
    create_tiered(address, "copied", local_retention_bytes="-2")
    write_values(address, "copied", numbered(60))
    wait_until(lambda: (row := logctl.tier("copied"))["remote_segments"] and not row["backlog_bytes"], "the uploads")
    folder = stored_files(bucket, "copied")[0].parents[1]
    shutil.copytree(folder, tmp_path / "copy" / folder.name)
    (gone := stored_files(tmp_path / "copy", "copied")[0]).unlink()
    assert gone.name in logctl.text(f"tier repair copied --tier {tmp_path / 'copy'}", code=1)


def test_repair_advises_no_deletion_when_the_store_refuses(logctl: TierCommands, address: str, bucket: Path) -> None:
    create_tiered(address, "refused", local_retention_bytes="-2")
    write_values(address, "refused", numbered(60))
    wait_until(lambda: (row := logctl.tier("refused"))["remote_segments"] and not row["backlog_bytes"], "the uploads")
    (blocked := stored_files(bucket, "refused")[0]).unlink()
    blocked.mkdir()
    output = logctl.text("tier repair refused", code=1)
    assert ("free space" in output, "topic trim" in output) == (True, False)


def test_verify_finds_other_records_than_the_leader_has(logctl: TierCommands, address: str, bucket: Path) -> None:
    create_tiered(address, "reused", local_retention_bytes="-2")
    write_values(address, "reused", numbered(60))
    wait_until(lambda: (row := logctl.tier("reused"))["remote_segments"] and not row["backlog_bytes"], "the uploads")
    assert findings(logctl, "reused --read-all") == []
    path = stored_files(bucket, "reused")[0]
    data = bytearray(path.read_bytes())
    last = list(records.iter_batches(memoryview(data)))[-1]
    last[-2] ^= 1
    last[records.CRC_START - 4 : records.CRC_START] = crc32c(last[records.CRC_START :]).to_bytes(4)
    path.write_bytes(data)
    assert findings(logctl, "reused") == findings(logctl, "reused --read-all") == [("conflicting", path.name)]


def test_uploads_and_deletions_during_verify_are_no_findings(
    logctl: TierCommands, address: str, bucket: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill_tiered(address, "busy", 60)
    oldest, sizes_in = stored_files(bucket, "busy")[0], store_contents.sizes_in

    def after_changes(store: ObjectStore, folder: str) -> dict[str, int]:
        write_values(address, "busy", numbered(60, 60))
        wait_until_remote(address, "busy", 100)
        trim = ["topic", "trim", "busy", "--before-offset", "40", "-y", "-b", address]
        subprocess.run([sys.executable, "-m", "logctl", *trim], check=True, capture_output=True)
        wait_until(lambda: not oldest.exists(), "the deletion of the oldest segment")
        return sizes_in(store, folder)

    monkeypatch.setattr(store_contents, "sizes_in", after_changes)
    assert findings(logctl, "busy --read-all") == []


def test_verify_finds_offsets_without_a_segment(
    logctl: TierCommands, address: str, bucket: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    fill_tiered(address, "holed", 60)
    first, end = (int(path.name[:20]) for path in stored_files(bucket, "holed")[1:3])
    decode = tier_metadata.decode_event

    def without_second_segment(value: bytes) -> object:
        event = decode(value)
        return None if event[3] and event[3].start_offset == first else event

    monkeypatch.setattr(tier_metadata, "decode_event", without_second_segment)
    found = logctl("tier verify holed -o json", code=1).json["topics"][0]["findings"][0]
    assert (found["kind"], found["first_offset"], found["last_offset"]) == ("uncovered", first, end - 1)


def test_verify_does_not_contact_an_endpoint_that_only_a_broker_names(tmp_path: Path) -> None:
    url = f"s3://archive?endpoint=http://127.0.0.1:{free_port()}"
    keys = {"remote.log.storage.s3.access.key.id": "id", "remote.log.storage.s3.secret.access.key": "secret"}
    with (
        running_node(tmp_path / "node", tier_settings(url) | keys) as node,
        open_session(ClusterTarget(node.address), 30) as session,
        pytest.raises(UsageError, match="only to a server that you name") as refused,
    ):
        reported_url(session)
    assert url in refused.value.hint


# -- restore -----------------------------------------------------------------------------------------------------------


def test_restore_keeps_committed_records_with_all_fields(logctl: TierCommands, address: str, bucket: Path) -> None:
    create_tiered(address, "paid", 2)
    producer = Producer({"bootstrap.servers": address, "transactional.id": "payer", "batch.num.messages": 3})
    producer.init_transactions(30)
    sent_ms = int(time.time() * 1000) - 60_000
    for number in range(6):
        producer.begin_transaction()
        for at, value in enumerate(numbered(20, 20 * number)):
            producer.produce("paid", value, b"k%d" % at, at % 2, timestamp=sent_ms + at, headers={"n": b"1"})
        producer.flush(30)
        (producer.abort_transaction if number % 2 else producer.commit_transaction)(30)
    del producer
    write_values(address, "paid", numbered(40), (0, 1))
    for partition in 0, 1:
        wait_until_remote(address, "paid", 80, partition)
    assert findings(logctl, "paid --read-all") == []
    assert "is the source of the segments" in logctl.text(f"tier restore paid --tier {bucket}", code=5)

    line = f"tier restore paid --tier {bucket} --as repaid --config remote.storage.enable=true"
    assert "except the records of 3 aborted transactions" in logctl.text(f"{line} --dry-run")
    logctl(line)
    for partition in 0, 1:
        old, new = (fields(address, topic, partition) for topic in ("paid", "repaid"))
        assert len(new) > 40
        assert new == old[: len(new)]
    assert logctl.own_settings("repaid")["retention.ms"] == "-1"


def fields(address: str, topic: str, partition: int = 0) -> list[tuple[object, ...]]:
    found, options = [], {"group.id": "unused", "enable.partition.eof": True, "fetch.wait.max.ms": 20}
    with closing(Consumer({"bootstrap.servers": address, **options})) as reader:
        reader.assign([TopicPartition(topic, partition, 0)])
        while not (message := reader.poll(30)).error():
            found.append((message.key(), message.value(), message.headers(), message.timestamp()))
    return found


def test_restore_takes_large_compressed_and_broker_stamped_batches(
    logctl: TierCommands, address: str, tmp_path: Path
) -> None:
    made, large, future_ms = MadeTopic(tmp_path / "b", "kinds"), os.urandom(5 << 20), 4_000_000_000_000
    huge = records.build_batch([records.NewRecord(None, large, (), future_ms)], base_offset=160, leader_epoch=0)
    made.put([batch_at(100, 30, compression="zstd"), batch_at(130, 30, log_append_time=77), bytes(huge)])
    logctl(f"tier restore kinds --tier {made.root}")
    expected = [(value_of(at), 1000 + at if at < 130 else 77) for at in range(100, 160)] + [(large, future_ms)]
    assert [(value, stamp[1]) for _, value, _, stamp in fields(address, "kinds")] == expected


def test_restore_lists_the_store_and_asks_for_the_topic_id(logctl: TierCommands, address: str, tmp_path: Path) -> None:
    old, new = (MadeTopic(tmp_path / "b", "twice") for _ in range(2))
    old.put_range(0, 2)
    new.put_range(5, 6)
    without_cluster = TierCommands("", tmp_path)
    listed = without_cluster(f"tier list --tier {old.root} -o json").json["topics"]
    assert {f"twice-{one['topic_id']}" for one in listed} == {old.folder, new.folder}
    assert new.folder[-22:] in without_cluster.text(f"tier restore --tier {old.root}")
    assert "--topic-id" in logctl.text(f"tier restore twice --tier {old.root}", code=2)
    logctl(f"tier restore twice --tier {old.root} --topic-id {new.folder[-22:]}")
    assert read_values(address, "twice") == [value_of(5)]
    refusal = logctl.text(f"tier restore twice --tier {old.root} --topic-id {old.folder[-22:]}", 5)
    assert "holds records that do not match the remote store" in refusal


def test_restore_refuses_targets_that_would_mix_or_lose_records(
    logctl: TierCommands, address: str, tmp_path: Path
) -> None:
    (made := MadeTopic(tmp_path / "b", "guarded")).put_range(0, 3)
    line = f"tier restore guarded --tier {made.root}"
    assert "needs retention.ms=-1" in logctl.text(f"{line} --config retention.ms=1", code=2)
    logctl("topic create expiring")
    assert "retention.ms=-1" in logctl.text(f"{line} --as expiring", code=5)
    logctl(f"{line} --config retention.ms=36500d")
    write_values(address, "guarded", [b"foreign"])
    made.put_range(3, 6)
    assert "the record at offset 3 differs" in logctl.text(line, code=5)
    assert listed_offset(address, "guarded", LATEST) == 4


def test_restore_goes_on_after_damage_only_with_the_flag(logctl: TierCommands, address: str, tmp_path: Path) -> None:
    made = MadeTopic(tmp_path / "b", "damaged")
    segments = [made.put_range(start, start + 2) for start in (0, 2, 4)]
    made.path(segments[1]).unlink()
    flip_byte(made.path(segments[2]), -3)
    line = f"tier restore damaged --tier {made.root}"
    assert "offsets 2 to 3" in logctl.text(line, code=5)
    output = logctl.text(f"{line} --skip-damaged")
    assert [part for part in ("offsets 2 to 3", "skipped offsets 5 to 5") if part not in output] == []
    incomplete = "the topic is incomplete (missing or damaged remote segments)"
    assert f"restored 3 records to topic damaged; {incomplete}: the restore skipped 3 offsets\n" in output
    assert read_values(address, "damaged") == [value_of(0), value_of(1), value_of(4)]


def test_restore_stops_at_lost_manifests_of_the_first_and_last_segment(logctl: TierCommands, tmp_path: Path) -> None:
    made = MadeTopic(tmp_path / "b", "ends")
    for segment in [made.put_range(start, start + 2) for start in (0, 2, 4)][::2]:
        made.path(segment, MANIFEST).unlink()
    line = f"tier restore ends --tier {made.root}"
    assert "has no manifest" in logctl.text(line, code=5)
    output = logctl.text(f"{line} --allow segments-damaged")
    incomplete = "the topic is incomplete (missing or damaged remote segments)"
    assert f"{incomplete}: the restore skipped 2 offsets and an unknown number at the end of 1 partition" in output


def many_batches(root: Path, name: str, segments: int) -> tuple[MadeTopic, list[bytes]]:
    made = MadeTopic(root, name)
    for start in range(0, 400 * segments, 400):
        made.put([batch_at(offset, 20) for offset in range(start, start + 400, 20)])
    return made, [value_of(offset) for offset in range(400 * segments)]


@pytest.mark.parametrize("way", ["checkpoint", "compared", "audit"])
def test_an_interrupted_restore_continues_without_duplicates(
    logctl: TierCommands, address: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, way: str
) -> None:
    made, values = many_batches(tmp_path / "b", way, 4)
    line, append = f"tier restore {way} --tier {made.root}", PartitionAppender.append

    def failing(appender: PartitionAppender, batch: object) -> None:
        if batch.header.base_offset == 1000:
            raise OperationFailed("the test stops the restore")
        append(appender, batch)

    with monkeypatch.context() as patch:
        patch.setattr(restore_run, "_CHECKPOINT_BYTES", 1)
        patch.setattr(PartitionAppender, "append", failing)
        plan_id = logctl(f"{line} -o json", code=4).json["id"]
    if way == "checkpoint":
        flip_byte(stored_files(made.root, way)[0], 100)  # the segment is not read again
    else:
        shutil.rmtree(tmp_path / "state/logctl/restores")
    assert "an earlier run had written" in logctl.text(f"audit resume {plan_id}" if way == "audit" else line)
    assert read_values(address, way) == values


def test_a_restore_that_was_killed_continues(logctl: TierCommands, address: str, tmp_path: Path) -> None:
    made, values = many_batches(tmp_path / "b", "killed", 3)
    line = f"tier restore killed --tier {made.root} -b {address}"
    program = (
        "import os, sys\n"
        "from logctl.admin.restoring.writer import PartitionAppender as Appender\n"
        "from logctl.cli.main import main\n"
        "append = Appender.append\n"
        "Appender.append = lambda it, batch: os.kill(os.getpid(), 9) if it.end_offset >= 600 else append(it, batch)\n"
        "main(sys.argv[1:])"
    )
    env = {**os.environ, "XDG_STATE_HOME": str(tmp_path / "state")}
    assert subprocess.run([sys.executable, "-c", program, *line.split()], env=env).returncode == -signal.SIGKILL
    logctl(line)
    assert read_values(address, "killed") == values


def test_restore_names_replaced_records_and_can_select_them(logctl: TierCommands, address: str, tmp_path: Path) -> None:
    made = MadeTopic(tmp_path / "store", "forked")
    made.put_range(0, 4)
    key, restore = key_of(made.put_range(4, 8), ""), f"tier restore forked --tier {made.root}"
    made.put_range(0, 3, [(2, 0)])
    assert f"--up-to-segment {key}" in logctl.text(f"{restore} --dry-run")
    logctl(f"{restore} --up-to-segment {key}x", code=2)
    logctl(f"{restore} --up-to-segment {key}")
    assert read_values(address, "forked") == [value_of(offset) for offset in range(8)]


def test_restore_never_joins_two_logs_of_one_leader_epoch(logctl: TierCommands, address: str, tmp_path: Path) -> None:
    made = MadeTopic(tmp_path / "store", "begun")
    old = [made.put_range(0, 4), made.put_range(4, 8)]
    new = [made.put([batch_at(offset, 2) for offset in (start, start + 2)]) for start in (6, 10)]
    restore = f"tier restore begun --tier {made.root}"
    refusal = logctl.text(f"{restore} --skip-damaged", code=1)
    for name, last, offsets in ("older", old[-1], range(8)), ("newer", new[-1], range(6, 14)):
        option = f"--up-to-segment {key_of(last, '')}"
        assert option in refusal
        logctl(f"{restore} {option} --as {name}")
        assert read_values(address, name) == list(map(value_of, offsets))
