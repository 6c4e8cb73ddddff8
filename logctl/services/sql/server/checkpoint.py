"""How far a query has come, and how its local state relates to what Kafka has committed. Pure.

Theory of operation
-------------------
A step commits twice: first its state, its checkpoint and its outbox on the local disk, then the checkpoint and the
outbox (the results and the changelog's entry) in Kafka, all or nothing (results.py). Kafka's checkpoint is the truth.
It is stored as the metadata of the group's offsets: each partition has its own progress, and the first partition also
has the fields of the whole query.

Each checkpoint has a random token, and holds its predecessor's. Step numbers would not do: two instances can each take
a step 6, with different records.

    local token    = committed token    the state is current
    local previous = committed token    the step was not committed in Kafka: the outbox is sent again
    anything else                       the state is of no use, and is restored from the changelog

A step's token begins with `token_prefix`. The outbox of a replaced statement is not sent again: the new statement
repeats the step.
"""

from __future__ import annotations

import json
import os
import zlib
from collections.abc import Mapping
from enum import Enum
from typing import Any, Final, NamedTuple

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.positions import TopicPartition
from logctl.common.stored_fields import StoredFields
from logctl.services.sql.model.continuous.changelog import ChangelogPosition
from logctl.services.sql.model.continuous.replay import StateFingerprint
from logctl.services.sql.model.definitions import QueryDefinition, query_record
from logctl.services.sql.model.ksql.rules import QUERY_VERSION

VERSION: Final = 2
"""Version 1 has no changelog."""
_REASON_CHARACTERS: Final = 240
"""Offset metadata may have 4,096 bytes by default, and JSON takes up to 6 for a character."""
_FINGERPRINT: Final = StoredFields(StateFingerprint, "table_rows joined_rows")
_LATER_TOTALS: Final = ("ungrouped", "mistimed", "last_drop_ms")
"""The totals that are stored beside the field `totals`, not in it."""


class PartitionProgress(NamedTuple):
    """`offset`: the next to read. `derived_offset`: from here on the records were read as results of queries; -1 if
    never. In a checkpoint with a fingerprint, the state depends on `replay_records` records from `replay_offset` on."""

    offset: int
    replay_offset: int = 0
    replay_records: int = 0
    derived_offset: int = -1


class QueryTotals(NamedTuple):
    """As the fields of QueryStatus."""

    read: int = 0
    written: int = 0
    late: int = 0
    unreadable: int = 0
    first_unreadable: str | None = None
    failed_rows: int = 0
    unmatched: int | None = None
    ungrouped: int = 0
    mistimed: int = 0
    last_drop_ms: int | None = None


class QueryCheckpoint(NamedTuple):
    """`sink_id`: the id of the topic that has the results. Only a query that began with version 1 has a
    `fingerprint`, until its changelog is complete: a rebuild from the inputs must reproduce the fingerprint.
    `sink_partitions`: how many of that topic's partitions get results; 0 until the query has run. `pending`: the id of
    the outbox topic, while that has a next step whose results may be written in part."""

    partitions: Mapping[TopicPartition, PartitionProgress]
    sink_id: str
    token: str
    previous: str = ""
    step: int = 0
    watermark_ms: int | None = None
    fingerprint: StateFingerprint | None = None
    totals: QueryTotals = QueryTotals()
    changelog: ChangelogPosition | None = None
    sink_partitions: int = 0
    pending: str | None = None

    @property
    def offsets(self) -> dict[TopicPartition, int]:
        return {partition: progress.offset for partition, progress in self.partitions.items()}

    @property
    def derived_offsets(self) -> dict[TopicPartition, int]:
        return {key: found.derived_offset for key, found in self.partitions.items() if found.derived_offset >= 0}


class NewerCheckpoint(ValueError):
    """A later version of logctl has written the checkpoint."""


def new_token(prefix: str = "") -> str:
    return prefix + os.urandom(12).hex()[len(prefix) :]


def token_prefix(query: QueryDefinition) -> str:
    """Return a checksum of the definition if CREATE OR REPLACE can have changed it under its id, or else ''."""
    if not query.can_change_statement or query.version < QUERY_VERSION:
        return ""
    return f"{zlib.crc32(query_record(query._replace(is_paused=False))[1]):08x}"


def shortened(reason: str) -> str:
    return reason if len(reason) <= _REASON_CHARACTERS else reason[: _REASON_CHARACTERS - 3] + "..."


def offsets_of(checkpoint: QueryCheckpoint) -> dict[TopicPartition, OffsetAndMetadata]:
    """The checkpoint as the group's offsets."""
    head, offsets = min(checkpoint.partitions), {}
    for partition, progress in checkpoint.partitions.items():
        fields: dict[str, Any] = {"version": VERSION, **progress._asdict()}
        if partition == head:
            fields |= {**checkpoint._asdict(), "partitions": len(checkpoint.partitions)}
            fields["fingerprint"] = checkpoint.fingerprint and _FINGERPRINT.values(checkpoint.fingerprint)
            fields["changelog"] = checkpoint.changelog and checkpoint.changelog.to_json()
            fields["totals"] = checkpoint.totals._asdict()
            fields |= {name: fields["totals"].pop(name) for name in _LATER_TOTALS}
        text = json.dumps(fields, separators=(",", ":"), ensure_ascii=False)
        offsets[partition] = OffsetAndMetadata(progress.offset, text.encode(errors="backslashreplace").decode())
    return offsets


def checkpoint_of(offsets: Mapping[TopicPartition, OffsetAndMetadata]) -> QueryCheckpoint | None:
    """None if an offset is missing, or if another program has written one. Raises NewerCheckpoint."""
    try:
        documents = {partition: json.loads(found.metadata) for partition, found in offsets.items()}
        head = documents[min(documents)]
        if head["version"] > VERSION:
            raise NewerCheckpoint(
                f"the query's checkpoint in its committed offsets has format version {head['version']}, "
                f"but this logctl reads version {VERSION}"
            )
        partitions = {
            partition: PartitionProgress(*(int(document[name]) for name in PartitionProgress._fields))
            for partition, document in documents.items()
        }
        later = "changelog", "sink_partitions", "pending"
        fields = {name: head[name] for name in QueryCheckpoint._fields if name not in later}
        fields |= {"sink_partitions": int(head.get("sink_partitions", 0)), "pending": head.get("pending")}
        later_totals = {name: head[name] for name in _LATER_TOTALS if name in head}
        fields |= {"partitions": partitions, "totals": QueryTotals(**head["totals"], **later_totals)}
        fields["fingerprint"] = head["fingerprint"] and _FINGERPRINT.read(head["fingerprint"])
        fields["changelog"] = head.get("changelog") and ChangelogPosition.from_json(head["changelog"])
        checkpoint = QueryCheckpoint(**fields)
    except NewerCheckpoint:
        raise
    except ValueError, TypeError, KeyError, RecursionError:
        return None
    is_whole = head["partitions"] == len(offsets)
    return checkpoint if is_whole and checkpoint.offsets == {key: at.offset for key, at in offsets.items()} else None


def committed_partitions_count(offsets: Mapping[TopicPartition, OffsetAndMetadata]) -> int:
    """The number of partitions that the checkpoint has; 0 if it is not known."""
    try:
        return int(json.loads(offsets[min(offsets)].metadata)["partitions"])
    except ValueError, TypeError, KeyError, RecursionError:
        return 0


class QueryRecovery(Enum):
    START = "the query has not read anything yet"
    CONTINUE = "the local state is current"
    RESEND = "the last local step was not committed"
    REBUILD = "the local state is missing or outdated"
    RESTORE_OFFSETS = "the offsets are lost, and the local state is current"
    IMPOSSIBLE = "the offsets are lost, and no local state is known to be current"


def recovery_for(
    local: QueryCheckpoint | None, committed: QueryCheckpoint | None, *, has_outbox: bool, reported_read: int
) -> QueryRecovery:
    """`has_outbox`: the local step's records are still in the outbox, so its commit was not confirmed.
    `reported_read`: the count of records in the query's last status, which outlives the offsets."""
    if committed is None:
        if local is None or not local.totals.read:
            return QueryRecovery.IMPOSSIBLE if reported_read else QueryRecovery.START
        is_current = not has_outbox and local.totals.read >= reported_read
        return QueryRecovery.RESTORE_OFFSETS if is_current else QueryRecovery.IMPOSSIBLE
    if local is not None and local.token == committed.token:
        return QueryRecovery.CONTINUE
    if local is not None and local.previous == committed.token:
        has_nothing_to_send = local.totals.written == committed.totals.written and local.changelog is None
        return QueryRecovery.RESEND if has_outbox or has_nothing_to_send else QueryRecovery.REBUILD
    return QueryRecovery.REBUILD
