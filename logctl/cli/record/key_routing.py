"""The partitions of the records of `record produce`: a warning about misplaced keys, and tombstones that find theirs.

Finding a key takes a read of the whole topic. So a tombstone is held back, with the records behind it to keep their
order, until the input pauses or ends, and one read serves all held tombstones. A tombstone with a given
partition goes only there, and a warning names the other partitions that hold its key.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from functools import cached_property
from typing import Final

from logctl.admin.listings.wording import counted
from logctl.admin.records import key_placement
from logctl.admin.records.key_placement import NAMED_MAX
from logctl.admin.records.text import LineRun
from logctl.cli.shell import output
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.producing.lanes import record_bytes
from logctl.client.producing.producer import Producer
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire.records import NewRecord

_HELD_BYTES: Final = 128 << 20
_RECORD_OVERHEAD_BYTES: Final = 200


class KeyRouter:
    """Hands records to a producer. `finds_keys`: True to search the keys of tombstones, None to search them only in a
    compacted topic of several partitions. `is_interrupted` ends a search."""

    def __init__(
        self,
        cluster: Cluster,
        producer: Producer,
        finds_keys: bool | None,
        progress: output.Progress,
        is_interrupted: Callable[[], bool],
    ) -> None:
        self._cluster = cluster
        self._producer = producer
        self._finds_keys = finds_keys
        self._progress = progress
        self._is_interrupted = is_interrupted
        self._held: list[tuple[NewRecord, int, int | None]] = []
        self._held_bytes = 0
        self._is_sampled = False
        self._has_values = False
        """Whether the partitioner has placed a value of this input."""
        self._ranges: dict[TopicPartition, Range] = {}
        self._placed: Counter[int] = Counter()
        self._missing: list[bytes] = []
        self._missing_count = 0
        self._unreached: dict[bytes, set[int]] = {}
        """Key of a tombstone with a given partition -> the partitions that hold the key and got no tombstone."""

    @property
    def is_holding(self) -> bool:
        return bool(self._held)

    @cached_property
    def _searches(self) -> bool:
        if self._finds_keys is not None:
            return self._finds_keys
        return key_placement.tombstones_need_search(self._cluster, self._producer.topic, self._deadline())

    def _deadline(self) -> Deadline:
        return Deadline(self._producer.options.timeout_s)

    def add_run(self, run: LineRun, partition: int | None) -> None:
        records, first_line = run
        if self._held or (any(records.keys) and None in records.values and self._searches):
            for line, (key, value) in enumerate(zip(records.keys, records.values, strict=True), first_line):
                self.add(NewRecord(key, value, records.headers, records.timestamp), line, partition)
            return
        if partition is None and any(records.keys):
            self._has_values = True
            self._check_placement()
        self._producer.add_run(records, first_line, partition)

    def add(self, record: NewRecord, line: int, partition: int | None) -> None:
        is_searched = record.key is not None and record.value is None and self._searches
        if partition is None and record.key is not None and not is_searched:
            self._has_values = True
            self._check_placement()
        if not (is_searched or self._held):
            self._producer.add(record, line, partition)
            return
        self._held.append((record, line, partition))
        self._held_bytes += record_bytes(record) + _RECORD_OVERHEAD_BYTES
        if self._held_bytes >= _HELD_BYTES:
            self.release()

    def _check_placement(self) -> None:
        if self._is_sampled:
            return
        self._is_sampled, producer = True, self._producer
        producer.flush()  # a request that times out would close the connection of a batch on its way
        partitioner = producer.options.partitioner
        if warning := key_placement.placement_warning(self._cluster, producer.topic, partitioner, "--partitioner "):
            self._progress.clear()
            output.warn(warning)

    def release(self) -> None:
        """Search the keys of the held tombstones, and hand over all held records."""
        held, self._held, self._held_bytes = self._held, [], 0
        if not held:
            return
        producer = self._producer
        tombstones = [
            (record.key, partition) for record, _, partition in held if record.key is not None and record.value is None
        ]
        keys = {key for key, _ in tombstones}
        try:
            holders = self._holders(keys, places_keys=any(partition is None for _, partition in tombstones))
        except BaseException:
            producer.tally.taken += len(held)  # reported as not sent
            raise
        for record, line, partition in held:
            if holders is None or record.key not in keys:
                producer.add(record, line, partition)
            elif record.value is not None:
                if partition is not None:
                    holders.setdefault(record.key, set()).add(partition)
                producer.add(record, line, partition)
            elif partition is not None:
                if record.key in holders:
                    self._unreached.setdefault(record.key, {*holders[record.key]}).discard(partition)
                producer.add(record, line, partition)
            else:
                self._unreached.get(record.key, set()).clear()
                for number in self._partitions(record.key, holders):
                    self._placed[number] += 1
                    producer.add(record, line, number)

    def _holders(self, keys: set[bytes], *, places_keys: bool) -> dict[bytes, set[int]] | None:
        """Return None, after a warning, if the user may not read the topic, or if the search fails and no tombstone's
        partition depends on the search."""
        producer, deadline = self._producer, self._deadline()
        producer.flush()
        try:
            if not (self._ranges and self._has_values):  # the values of this input need no search
                self._ranges = key_placement.held_ranges(self._cluster, producer.topic, deadline)
            return key_placement.partitions_with_keys(self._cluster, self._ranges, keys, deadline, self._show_progress)
        except LogctlError as error:
            if isinstance(error, AccessDenied):
                self._searches, self._is_sampled = False, True
            elif places_keys:
                raise
            self._progress.clear()
            output.warn(key_placement.unsearched_warning(producer.topic, error))
            return None
        finally:
            self._progress.clear()

    def _show_progress(self, read: int, total: int) -> None:
        if self._is_interrupted():
            raise KeyboardInterrupt
        if self._progress.due():
            self._progress.show_line(f"finding the keys of tombstones: {read:,} of about {total:,} records read")

    def _partitions(self, key: bytes, holders: dict[bytes, set[int]]) -> list[int]:
        numbers = holders.get(key, set())
        if not numbers and not self._has_values:
            self._missing_count += 1
            self._missing += [key] if len(self._missing) < NAMED_MAX else []
        if not numbers or self._has_values:
            numbers = numbers | {self._producer.partition_of(key)}
        return sorted(numbers)

    def report(self, key_text: Callable[[bytes], str]) -> None:
        """Say where the tombstones went, which keys the topic did not hold, and which values got no tombstone."""
        if self._placed:
            counts = [f"{count:,} to partition {number}" for number, count in sorted(self._placed.items())]
            more = f", and the others to {counted(len(counts) - NAMED_MAX, 'more partition')}"
            output.note(f"tombstones: {', '.join(counts[:NAMED_MAX])}{more if len(counts) > NAMED_MAX else ''}")
        if self._missing:
            unnamed = self._missing_count - len(self._missing)
            names = ", ".join(map(key_text, self._missing)) + (f" and {unnamed:,} more" if unnamed else "")
            output.warn(
                f"topic {self._producer.topic} has no value for {counted(self._missing_count, 'key')}: {names}; the "
                f"partitioner {self._producer.options.partitioner} placed those tombstones"
            )
        unreached = {key: numbers for key, numbers in self._unreached.items() if numbers}
        if warning := key_placement.unreached_warning(self._producer.topic, unreached, key_text):
            output.warn(warning)
