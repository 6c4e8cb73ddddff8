"""The SQL service's decisions and files, without a cluster."""

from __future__ import annotations

import json
import random
from pathlib import Path

import pytest
from support.command_runner import run_command

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.service_records import customary_format
from logctl.services.sql.model.continuous.changelog import ChangelogPosition, ChangelogSpan, SnapshotProgress
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.continuous.replay import StateFingerprint
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.status import CHANGELOG_PREFIX, STATUS_TOPIC, QueryStatus, parse_status, status_record
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.checkpoint import (
    NewerCheckpoint,
    PartitionProgress,
    QueryCheckpoint,
    QueryRecovery,
    QueryTotals,
    checkpoint_of,
    new_token,
    offsets_of,
    recovery_for,
    shortened,
)
from logctl.services.sql.server.state_folder import ResultOutbox
from logctl.services.sql.server.tables import due_status
from logctl.wire.records import NewRecord

PARTITIONS = {("a", 0): PartitionProgress(7, 2, 4), ("a", 1): PartitionProgress(0, 0)}
PARTITIONS["b", 0] = PartitionProgress(3, 3)


def checkpoint(token: str, previous: str = "", read: int = 10, written: int = 0) -> QueryCheckpoint:
    return QueryCheckpoint(PARTITIONS, "sink", token, previous, totals=QueryTotals(read, written))


def test_a_checkpoint_fits_the_metadata_of_offsets_and_is_read_back() -> None:
    most = (1 << 63) - 1
    totals = QueryTotals(most, most, most, most, "t" * 300 + shortened("\0\ud800" * 5000), *[most] * 5)
    fingerprint = StateFingerprint(most, most)
    full = QueryCheckpoint(PARTITIONS, "s" * 22, new_token(), new_token(), most, most, fingerprint, totals)
    span = ChangelogSpan(most, most, "d" * 64, most, most, most, most)
    full = full._replace(
        changelog=ChangelogPosition("t" * 22, most, span, SnapshotProgress(span, most, "t" * 40, most))
    )
    offsets = offsets_of(full)
    assert checkpoint_of(offsets) == full
    assert max(len(found.metadata.encode()) for found in offsets.values()) <= 4096
    assert list(json.loads(offsets["a", 0].metadata)["totals"])[-1] == "unmatched", "0.4.0 accepts no further total"


@pytest.mark.parametrize("partition", PARTITIONS)
def test_offsets_that_another_program_has_changed_are_no_checkpoint(partition: tuple[str, int]) -> None:
    offsets = offsets_of(checkpoint("a"))
    offset, metadata = offsets.pop(partition)
    assert checkpoint_of(offsets) is None
    for changed in [(offset, ""), (offset, "[]"), (offset, "null"), (offset + 1, metadata)]:
        assert checkpoint_of({**offsets, partition: OffsetAndMetadata(*changed)}) is None


def test_a_checkpoint_of_a_later_version_is_not_taken_for_lost() -> None:
    with pytest.raises(NewerCheckpoint):
        checkpoint_of({("a", 0): OffsetAndMetadata(1, '{"version": 3}')})


@pytest.mark.parametrize(
    ("local", "committed", "has_outbox", "reported_read", "expected"),
    [
        (None, None, False, 0, QueryRecovery.START),
        (checkpoint("a", read=0), None, False, 0, QueryRecovery.START),
        (checkpoint("a"), checkpoint("a"), True, 10, QueryRecovery.CONTINUE),
        (checkpoint("b", "a", written=3), checkpoint("a"), True, 10, QueryRecovery.RESEND),
        (checkpoint("b", "a"), checkpoint("a"), False, 10, QueryRecovery.RESEND),
        (checkpoint("b", "a", written=3), checkpoint("a"), False, 10, QueryRecovery.REBUILD),
        (
            checkpoint("b", "a")._replace(changelog=ChangelogPosition("", 0)),
            checkpoint("a"),
            False,
            10,
            QueryRecovery.REBUILD,
        ),
        (checkpoint("mine", "a"), checkpoint("theirs", "a"), True, 10, QueryRecovery.REBUILD),
        (checkpoint("a"), checkpoint("b", "a"), False, 10, QueryRecovery.REBUILD),
        (None, checkpoint("a"), False, 0, QueryRecovery.REBUILD),
        (checkpoint("a"), None, False, 10, QueryRecovery.RESTORE_OFFSETS),
        (checkpoint("a"), None, True, 10, QueryRecovery.IMPOSSIBLE),
        (checkpoint("a"), None, False, 11, QueryRecovery.IMPOSSIBLE),
        (None, None, False, 1, QueryRecovery.IMPOSSIBLE),
    ],
)
def test_recovery(local, committed, has_outbox: bool, reported_read: int, expected: QueryRecovery) -> None:
    assert recovery_for(local, committed, has_outbox=has_outbox, reported_read=reported_read) is expected


def test_an_outbox_gives_its_records_back_or_none_at_all(tmp_path: Path) -> None:
    rng, outbox, token = random.Random(1), ResultOutbox(tmp_path), new_token()
    parts = [None, b"", b"\0", rng.randbytes(9)]
    records = [NewRecord(key, value, (), rng.choice((-1, 0, 1 << 60))) for key in parts for value in parts]
    assert outbox.read(token) is None
    outbox.write(token, records)
    assert (outbox.read(token), outbox.read(new_token())) == (records, None)
    whole = (tmp_path / "outbox").read_bytes()
    for position in range(len(whole)):
        for damaged in (whole[:position], whole[:position] + bytes([whole[position] ^ 1]) + whole[position + 1 :]):
            (tmp_path / "outbox").write_bytes(damaged)
            assert outbox.read(token) is None


def test_a_query_waits_neither_for_its_own_cycle_nor_for_flink() -> None:
    streams = {name: SqlRelation(name, "STREAM", name, ()) for name in "abcd"}
    queries = {
        name: QueryDefinition(name, "", (streams[name[0]],), streams[name[1]], {}, {}, engine)
        for name, engine in {"ab": "logctl", "bc": "logctl", "cb": "logctl", "cd": "logctl", "da": "flink"}.items()
    }
    chains = QueryChains()
    chains.define(queries)
    writers = {name: [writer.id for writer in chains.writers(name, streams)] for name in queries}
    assert writers == {"ab": [], "bc": ["ab"], "cb": [], "cd": ["bc"], "da": ["cd"]}
    assert chains.is_derived("a")


def test_a_status_is_due_on_change_and_as_a_heartbeat() -> None:
    last = QueryStatus("Q", "running", "one", updated_ms=1000, records_per_s=9.0, read=100)
    assert due_status(last, last, 5999) is None
    assert due_status(last, last, 6000) == last._replace(updated_ms=6000, records_per_s=0.0)
    assert due_status(last._replace(read=150), last, 1999) is None
    assert due_status(last._replace(read=150), last, 3000).records_per_s == 25.0
    assert due_status(last._replace(state="paused"), last, 1001).state == "paused"
    assert due_status(last, last, 500).updated_ms == 500  # the clock was set back


def test_only_a_valid_status_is_read() -> None:
    status = QueryStatus("Q", "waiting", problem="why")
    _, value = status_record(status)
    assert parse_status(value) == status
    others = [None, b"", b"[]", b"\xff", value.replace(b"waiting", b"dancing"), value.replace(b": 0,", b': "",')]
    assert [parse_status(other) for other in others] == [None] * len(others)


@pytest.mark.parametrize("topic", [DEFINITIONS_TOPIC, STATUS_TOPIC, f"{CHANGELOG_PREFIX}CTAS_A_1"])
def test_the_topics_count_as_a_services_state(topic: str) -> None:
    assert "SQL" in customary_format(topic).text


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("sql run -b 127.0.0.1:1 --memory 1MiB", "--memory must be a size of at least 64MiB"),
        ("sql run -b 127.0.0.1:1 --memory much", "--memory must be a size"),
        ("sql run -b 127.0.0.1:1 --session-timeout 1h", "--session-timeout must be between"),
        ("sql run -b 127.0.0.1:1 --idle-after soon", "soon"),
        ("sql run -b 127.0.0.1:1 --registry ftp://127.0.0.1", "not a valid schema registry URL"),
        ("sql run -b 127.0.0.1:1 -X logctl.mask=key", "copies records unmasked"),
        ("up --with sql:8088", "service 'sql' does not take a port"),
    ],
)
def test_invalid_options_are_refused_before_anything_starts(words: str, message: str) -> None:
    done = run_command(*words.split(), *(["--systemd-unit"] if words.startswith("sql") else []))
    assert done.code != 0
    assert message in done.err
