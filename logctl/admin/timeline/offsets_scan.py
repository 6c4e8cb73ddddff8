"""Turns fetched batches of one partition of `__consumer_offsets` into the logs of some groups.

Batches may arrive in any order and more than once. Only a batch whose bytes contain the name of a wanted group is
decoded. The headers of all batches show which times were read, and where compaction has removed records.
"""

from __future__ import annotations

import re
import struct
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Final, NamedTuple

from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.admin.timeline.redpanda_records import RedpandaGroupMetadataValue
from logctl.client.consuming.message_sets import iter_converted
from logctl.client.positions import TopicPartition
from logctl.wire import records
from logctl.wire.compression import DEFAULT_LIMIT_BYTES
from logctl.wire.errors import WireError
from logctl.wire.primitives import MalformedMessage
from logctl.wire.record_list import read_records
from logctl.wire.stored.group_metadata import GroupMetadataValue

_HEADER: Final = struct.Struct(">qi4xb4xhi8xqq6xi")
"""Base offset, length, magic, attributes, last offset delta, max timestamp, producer id and record count."""
_MAGIC_POSITION: Final = 16
_OFFSET_END: Final = 10
_OFFSET_TYPES: Final = (0, 1)
_CLASSIC_GROUP_TYPE: Final = 2
_MEMBER_TYPES: Final = (5, 10, 19)
"""The member metadata of the consumer, share and streams protocols."""


class RecordKey(NamedTuple):
    """`place` is set for a commit, and `member` for a member's metadata."""

    record_type: int
    group: str
    place: TopicPartition | None = None
    member: str | None = None


class GroupRecord(NamedTuple):
    at_ms: int
    key: RecordKey
    value: bytes | None
    producer_id: int


class _Marker(NamedTuple):
    at_ms: int
    batch: bytes
    producer_id: int


class _Run(NamedTuple):
    """The offsets [start, stop), and the times of their first and last batch."""

    start: int
    stop: int
    from_ms: int
    until_ms: int


class OffsetsScan:
    """What was read of a partition with these first and end offsets."""

    def __init__(self, groups: Collection[str], first: int, end: int) -> None:
        self.groups, self.first, self.end = groups, first, end
        self.fetched_bytes = 0
        self._batch_bytes = self._record_count = 0
        self._names = _pattern_of(groups)
        self._entries: dict[int, GroupRecord | _Marker] = {}
        self._read: list[_Run] = []
        self._uncompacted: list[_Run] = []

    @property
    def record_bytes(self) -> float:
        """The mean stored size of a record; before the first batch, a generous guess."""
        return self._batch_bytes / self._record_count if self._record_count else 200.0

    def add(self, data: bytes, start: int, stop: int) -> int:
        """Take the batches below `stop` of a fetch from `start`, and return the next offset. Raises WireError."""
        self.fetched_bytes += len(data)
        if len(data) > _MAGIC_POSITION and data[_MAGIC_POSITION] < records.MAGIC:
            data = b"".join(iter_converted(data))
        position, name_position, size = 0, -1, len(data)
        reached = run_start = start
        first_ms = run_ms = last_ms = 0
        while position + _HEADER.size <= size and reached < stop:
            base, length, magic, attributes, delta, at_ms, producer_id, count = _HEADER.unpack_from(data, position)
            following = position + records.LENGTH_PREFIX_BYTES + length
            if following > size:
                break
            if magic != records.MAGIC or following < position + _HEADER.size:
                raise records.CorruptBatch(f"The batch at offset {base} is not of record format 2")
            if not position and start:
                first_ms = run_ms = at_ms
            if base > reached or count <= delta:
                if position:
                    self._uncompacted.append(_Run(run_start, reached, run_ms, last_ms))
                run_start, run_ms = base if count > delta else base + delta + 1, at_ms
            if name_position < position:
                name_position = match.start() if (match := self._names.search(data, position)) else size
            if attributes & records.CONTROL:
                self._entries[base] = _Marker(at_ms, data[position:following], producer_id)
            elif name_position < following or attributes & records.COMPRESSION_MASK:
                self._decode(data[position:following])
            self._record_count += count
            position, reached, last_ms = following, base + delta + 1, at_ms
        if position:
            self._batch_bytes += position
            self._uncompacted.append(_Run(run_start, reached, run_ms, last_ms))
            self._read.append(_Run(start, reached, first_ms, last_ms))
        return reached

    def keep_groups(self, groups: Collection[str]) -> None:
        """Limit the scan to some of its groups."""
        if len(groups) < len(self.groups):
            self.groups, self._names = groups, _pattern_of(groups)
            self._entries = {
                offset: entry
                for offset, entry in self._entries.items()
                if not isinstance(entry, GroupRecord) or entry.key.group in groups
            }

    def add_silence(self, since_ms: int) -> None:
        """Note that the partition has no record at or after this time."""
        for runs in (self._read, self._uncompacted):
            runs.append(_Run(self.end, self.end, since_ms if self.end else 0, since_ms))

    def read_around(self, offset: int) -> range:
        """Return the consecutive offsets that were read on both sides of `offset`."""
        around = (range(run.start, run.stop) for run in _joined(self._read) if run.start <= offset <= run.stop)
        return next(around, range(offset, offset))

    def take_written(self, start: int) -> list[GroupRecord]:
        """Return the records from an offset on, also of open and aborted transactions, and forget all records."""
        entries, self._entries = self._entries, {}
        return [
            entry for offset, entry in sorted(entries.items()) if offset >= start and isinstance(entry, GroupRecord)
        ]

    def group_records(self) -> Iterator[GroupRecord]:
        """Yield the groups' records as they took effect: those of a transaction at its commit marker."""
        pending: dict[int, list[GroupRecord]] = defaultdict(list)
        stops = [run.stop for run in reversed(_joined(self._read))]
        for offset in sorted(self._entries):
            while stops and offset >= stops[-1]:
                stops.pop()
                pending.clear()  # their markers were not read
            entry = self._entries[offset]
            if isinstance(entry, _Marker):
                ended = pending.pop(entry.producer_id, ())
                if ended and records.control_type(entry.batch)[0] == records.CONTROL_COMMIT:
                    yield from (record._replace(at_ms=entry.at_ms) for record in ended)
            elif entry.producer_id == records.NO_PRODUCER_ID:
                yield entry
            else:
                pending[entry.producer_id].append(entry)

    def logs(self, members: Mapping[str, frozenset[str]], since_ms: int, present_ms: int) -> dict[str, GroupLog]:
        """Return each group's log from `since_ms` on, or nothing if nothing was read. `members`: the present ids."""
        by_group: dict[str, list[GroupRecord]] = {group: [] for group in self.groups if self._read}
        for record in self.group_records() if by_group else ():
            if record.at_ms >= since_ms:
                by_group[record.key.group].append(record)
        spans, read_spans = (self._spans(runs, since_ms, present_ms) for runs in (self._uncompacted, self._read))
        reaches_present = any(run.stop >= self.end for run in self._read)
        logs = {}
        for group, own in by_group.items():
            commits, deletions_ms = _commits(own)
            changes = _member_changes([r for r in own if r.key.place is None], members.get(group, frozenset()))
            logs[group] = GroupLog(commits, changes, spans, reaches_present, read_spans, deletions_ms)
        return logs

    def _spans(self, runs: Iterable[_Run], since_ms: int, present_ms: int) -> list[tuple[int, int]]:
        spans = (
            (max(run.from_ms, since_ms), max(run.until_ms, present_ms) if run.stop >= self.end else run.until_ms)
            for run in _joined(runs)
        )
        return sorted((from_ms, until_ms) for from_ms, until_ms in spans if from_ms <= until_ms)

    def _decode(self, batch: bytes) -> None:
        header = records.check_batch(batch)
        if header.compression and not self._names.search(records.record_data(header, batch, DEFAULT_LIMIT_BYTES)):
            return
        producer_id = header.producer_id if header.is_transactional else records.NO_PRODUCER_ID
        for offset, at_ms, raw_key, value, _ in read_records(batch):
            if raw_key and (key := _parsed_key(raw_key)).group in self.groups:
                self._entries[offset] = GroupRecord(at_ms, key, value, producer_id)


def _pattern_of(groups: Iterable[str]) -> re.Pattern[bytes]:
    names = (group.encode(errors="replace") for group in groups)
    return re.compile(b"|".join(re.escape(bytes([len(name) & 0xFF]) + name) for name in names))


def _joined(runs: Iterable[_Run]) -> list[_Run]:
    """Sort the runs, and join those that touch or overlap."""
    joined: list[_Run] = []
    for run in sorted(runs):
        if joined and run.start <= (last := joined[-1]).stop:
            joined[-1] = last._replace(stop=max(last.stop, run.stop), until_ms=max(last.until_ms, run.until_ms))
        else:
            joined.append(run)
    return joined


@lru_cache(maxsize=4096)
def _parsed_key(key: bytes) -> RecordKey:
    """Decode a key. Every type of key begins with the group's name, also a type that logctl does not know."""
    record_type = int.from_bytes(key[:2])
    group, rest = _split_string(key[2:])
    name, rest = _split_string(rest)
    if record_type in _OFFSET_TYPES:
        return RecordKey(record_type, group, (name, int.from_bytes(rest[:4])))
    return RecordKey(record_type, group, member=name if record_type in _MEMBER_TYPES else None)


def _split_string(data: bytes) -> tuple[str, bytes]:
    end = 2 + int.from_bytes(data[:2])
    return data[2:end].decode(errors="replace"), data[end:]


def _commits(
    own: Iterable[GroupRecord],
) -> tuple[dict[TopicPartition, list[LoggedCommit]], dict[TopicPartition, list[int]]]:
    """Return a group's commits, and the times at which its offsets were deleted."""
    commits: dict[TopicPartition, list[LoggedCommit]] = {}
    deletions_ms: dict[TopicPartition, list[int]] = {}
    at_ms = 0
    for written_ms, key, value, _ in own:
        if key.place is None or (value is not None and len(value) < _OFFSET_END):
            continue
        at_ms = max(at_ms, written_ms)  # a new coordinator's clock may be behind
        offset = -1 if value is None else int.from_bytes(value[2:_OFFSET_END], signed=True)  # in every version
        if offset < 0:
            deletions_ms.setdefault(key.place, []).append(at_ms)
        else:
            commits.setdefault(key.place, []).append(LoggedCommit(at_ms, offset))
    return commits, deletions_ms


def _classic_group(value: bytes) -> GroupMetadataValue | RedpandaGroupMetadataValue | None:
    """Decode a classic group's record in the layout that accounts for all its bytes, or return None."""
    for layout in (GroupMetadataValue, RedpandaGroupMetadataValue):
        with suppress(WireError, MalformedMessage):
            group, end = layout.decode(memoryview(value), min(int.from_bytes(value[:2]), layout.versions.highest), 2)
            if end == len(value):
                return group
    return None


def _member_changes(own: Sequence[GroupRecord], members: frozenset[str]) -> list[MemberChange]:
    """Return the changes that led to the present members. A classic group's record lists all members. The other
    protocols write a record for each member, whose first record counts as its arrival."""
    arrivals, seen = set(), set()
    for index, record in enumerate(own):
        if record.value is None:
            seen.discard(record.key.member)
        elif record.key.member not in seen:
            seen.add(record.key.member)
            arrivals.add(index)
    changes: dict[int, frozenset[str]] = {}
    for index, (at_ms, key, value, _) in reversed(list(enumerate(own))):
        if key.member is not None:
            changes.setdefault(at_ms, members - {key.member} if value is None else members | {key.member})
            members = members - {key.member} if index in arrivals else members | {key.member}
        elif key.record_type == _CLASSIC_GROUP_TYPE and value and (group := _classic_group(value)):
            members = frozenset(member.member_id for member in group.members)
            if group.generation > 0:
                changes.setdefault(at_ms, members)
    return [MemberChange(at_ms, changes[at_ms]) for at_ms in sorted(changes)]
