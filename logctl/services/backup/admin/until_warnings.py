"""Warns where the records' timestamps make `--until` select more or fewer records than the operator expects."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.listings.units import time_text
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.batches import PlainBatch
from logctl.common.errors import OperationFailed
from logctl.services.backup.admin.restore_records import PartitionRecords, refuse_damage
from logctl.services.backup.admin.saved_records import saved_batches
from logctl.services.backup.model.points import Extent, SavedPartition, extents_from, extents_of, point_time_ms
from logctl.services.backup.model.selection import SelectedTopic, TopicSource
from logctl.services.backup.model.store import BackupStore

_DECODED_BATCHES: Final = 8
"""The preview decodes all records of so many batches on each side of a partition's cut."""
_USUAL_DELAY_MS: Final = 5 * 60_000
"""Retries, open transactions and clock skew explain a record that arrives this long after its timestamp."""


def until_warnings(store: BackupStore, source: TopicSource, topic: SelectedTopic) -> Iterator[str]:
    if topic.until_ms is None:
        return
    name, base = source["topic"], source["base"]
    with suppress(OperationFailed):  # the restore itself reports a damaged object
        if sentence := _cut_warning(store, name, topic, topic.until_ms):
            yield sentence
        elif any(extents_of([topic.saved])) and not any(_batches(store, topic)):
            yield f"the saved records of topic {name} begin later than --until, so the restored topic is empty"
        if base and (time_ms := _added_time_before(store, topic, point_time_ms(base) - _USUAL_DELAY_MS)) is not None:
            yield (
                f"records that were written to topic {name} after point {base} have much older timestamps, such as "
                f"{time_text(time_ms)}, so the restore may include records that were written after --until; "
                f"--point {base} without --until leaves them out"
            )


class _BehindCut(NamedTuple):
    """The records from a partition's cut to `end_offset`, which follows the last record that is early enough."""

    early: int = 0
    late: int = 0
    end_offset: int = 0


def _cut_warning(store: BackupStore, name: str, topic: SelectedTopic, until_ms: int) -> str:
    """Return the warning about records that are early enough but follow a later record, or ''."""
    cuts = {}
    for number, partition in enumerate(topic.saved["partitions"]):
        behind = _behind_cut(store, extents_from(partition["extents"], topic.cut_from.get(number, 0)), until_ms)
        if behind.early:
            cuts[number] = behind
    if not cuts:
        return ""
    early, late = sum(cut.early for cut in cuts.values()), sum(cut.late for cut in cuts.values())
    options = " ".join(f"--end-offset {number}={cut.end_offset}" for number, cut in cuts.items())
    return (
        f"the restore of topic {name} leaves out at least {counted(early, 'record')} dated before --until, because "
        f"a partition ends at its first later timestamp; to get those too, with {counted(late, 'later record')} among "
        f"them, restore with this --until and --topic {name} {options}"
    )


def _behind_cut(store: BackupStore, extents: list[Extent], until_ms: int) -> _BehindCut:
    """Count the records behind the cut. In a long run of late batches, only each batch's first record is checked."""
    behind, late, late_batches = _BehindCut(), 0, 0
    for batch in saved_batches(store, extents):
        if not late and 0 <= batch.header.max_timestamp <= until_ms:
            continue
        if late_batches >= _DECODED_BATCHES and batch.header.base_timestamp > until_ms:
            late += batch.header.count
            continue
        for record in batch.records():
            if record.timestamp > until_ms:
                late += 1
            elif late:
                behind, late_batches = _BehindCut(behind.early + 1, late, record.offset + 1), 0
        late_batches += bool(late)
    return behind


def _added_time_before(store: BackupStore, topic: SelectedTopic, limit_ms: int) -> int | None:
    """Return a timestamp before the limit among the records that the later point adds, or None."""
    partitions: list[SavedPartition] = [
        {**partition, "extents": extents_from(partition["extents"], topic.cut_from.get(number, 0))}
        for number, partition in enumerate(topic.saved["partitions"])
    ]
    added = topic._replace(saved={**topic.saved, "partitions": partitions})
    return next((time_ms for time_ms in _timestamps_ms(store, added) if 0 <= time_ms < limit_ms), None)


def _timestamps_ms(store: BackupStore, topic: SelectedTopic) -> Iterator[int]:
    """Yield the first timestamp of each batch, and all timestamps of each partition's last batches. Decoding every
    batch would take longer than the restore, and records that were written after --until come last."""
    for number in range(len(topic.saved["partitions"])):
        last: deque[PlainBatch] = deque(maxlen=_DECODED_BATCHES)
        for batch in PartitionRecords(store, topic, number, refuse_damage).batches():
            last.append(batch)
            yield batch.header.base_timestamp
        yield from (record.timestamp for batch in last for record in batch.new_records())


def _batches(store: BackupStore, topic: SelectedTopic) -> Iterator[PlainBatch]:
    for number in range(len(topic.saved["partitions"])):
        yield from PartitionRecords(store, topic, number, refuse_damage).batches()
