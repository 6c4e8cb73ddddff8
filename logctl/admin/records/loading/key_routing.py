"""The partitions of the records of a load: the rule that places keys, and tombstones that find theirs.

Whether lines keep the partitions that they carry depends on the input's keys. So the first such lines are held back as
a sample, until the input pauses or ends or the sample is full. A line with a partition and a timestamp counts as
exported. Other lines keep their partitions, unless --partitioner is given or their keys show another topic's hash.
With --as-new no line keeps its partition, and the sample only shows the hash.

Finding a key takes a read of the whole topic. So a tombstone is held back, with the records behind it to keep their
order, until the input pauses or ends, and one read serves all held tombstones. A tombstone with a given
partition goes only there, and a warning names the other partitions that hold its key.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import cached_property, partial
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.records import key_placement
from logctl.admin.records.document_formats import DOCUMENT_FORMATS, canonical_text
from logctl.admin.records.key_placement import NAMED_MAX
from logctl.admin.records.numbers import number_text
from logctl.admin.records.placement_rule import (
    ChangedKey,
    KeyLayout,
    KeySample,
    PartitionerChoice,
    Placement,
    choose_placement,
    placement_doubt,
)
from logctl.admin.records.text import LineRun
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.producing.lanes import record_bytes
from logctl.client.producing.producer import Producer
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire.records import NO_TIMESTAMP, NewRecord

_HELD_BYTES: Final = 128 << 20
_RECORD_OVERHEAD_BYTES: Final = 200
_SAMPLE_BYTES: Final = 16 << 20
_SAMPLE_S: Final = 3.0
"""An input that never pauses is sampled for at most this time."""
_TRACKED_KEYS: Final = 200_000
"""So many keys are checked for lines from several partitions."""


class KeyOptions(NamedTuple):
    """`partition`: the only partition that is written. `finds_keys`: True to search the keys of tombstones, None to
    search them only where a key can lie elsewhere or have other bytes. `as_new`: no line keeps its partition or its
    timestamp. `key_format`: the format in which the input's keys are written."""

    partition: int | None = None
    choice: PartitionerChoice = PartitionerChoice()
    finds_keys: bool | None = None
    as_new: bool = False
    key_format: str = "string"


class KeyRouter:
    """Hands records to a producer. `sampled_keys` reads the topic's newest keys. `on_search` gets the records that a
    search for keys has read and the offsets in all, and may raise."""

    def __init__(
        self,
        session: Session,
        producer: Producer,
        options: KeyOptions,
        sampled_keys: Callable[[], KeySample],
        on_search: Callable[[int, int], None],
    ) -> None:
        self._as_new, self._choice, self._finds_keys = options.as_new, options.choice, options.finds_keys
        if chosen := options.choice.named or options.choice.configured:
            producer.use_partitioner(chosen)
        self._cluster, self._front_end, self._producer = session.cluster, session.front_end, producer
        self._sampled_keys, self._on_search, self._key_format = sampled_keys, on_search, options.key_format
        is_document = options.key_format in DOCUMENT_FORMATS
        self._spelling = partial(canonical_text, form=options.key_format) if is_document else None
        """One document has several encodings, and each is another key."""
        self._held: list[tuple[NewRecord, int, int | None]] = []
        self._held_bytes = 0
        self._sample: list[tuple[NewRecord, int, int | None]] = []
        self._sample_bytes = 0
        self._sample_time = Deadline(_SAMPLE_S)
        self._keeps_partitions: bool | None = None
        """None until the lines that carry partitions have been sampled."""
        self._has_partitioner = False
        self._has_changed_keys = False
        self._moved = 0
        self._first_partitions: dict[int, int] = {}
        """Python's hash of a key -> the partition in the key's first line."""
        self._merged: set[int] = set()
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
        return bool(self._held or self._sample)

    @cached_property
    def _target(self) -> KeyLayout:
        count = key_placement.partition_count(self._cluster, self._producer.topic)
        if count < 2:
            return KeyLayout((), 1)
        self._producer.flush()  # a request that times out would close the connection of a batch on its way
        return KeyLayout(self._sampled_keys(), count)

    @cached_property
    def _searches(self) -> bool:
        if self._finds_keys is not None:
            return self._finds_keys
        if self._spelling is not None:
            return True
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
            self._choose_partitioner()
        self._producer.add_run(records, first_line, partition)

    def add(self, record: NewRecord, line: int, partition: int | None, carried: int | None = None) -> None:
        """Take a record. `partition` is that of --partition, and `carried` that of the record's line."""
        if self._as_new:
            record, carried = record._replace(timestamp=NO_TIMESTAMP), None if record.key is None else carried
        if partition is not None or (carried is None and not self._sample):
            self._pass_on(record, line, partition)
        elif self._keeps_partitions is not None:
            self._pass_on(record, line, self._loaded_partition(record, carried))
        else:
            if not self._sample:
                self._sample_time.renew()
            self._sample.append((record, line, carried))
            self._sample_bytes += record_bytes(record) + _RECORD_OVERHEAD_BYTES
            if self._sample_bytes >= _SAMPLE_BYTES or self._sample_time.expired:
                self._release_sample()

    def _release_sample(self) -> None:
        """Decide whether lines keep their partitions, and hand over the sampled records."""
        sample, self._sample = self._sample, []
        carrying = [(record, number) for record, _, number in sample if number is not None]
        if not carrying:
            return
        keys = {(getattr(one.key, "former", one.key), number) for one, number in carrying if one.key is not None}
        self._has_changed_keys = any(isinstance(record.key, ChangedKey) for record, _ in carrying)
        source = KeyLayout(keys, None, max(number for _, number in carrying))
        placement = choose_placement(self._choice, self._target, source)
        if self._as_new or self._has_changed_keys:
            placement = placement._replace(keeps_partitions=False)
            self._warn_of(placement, source)
        elif not (self._choice.named or source.evident or any(record.timestamp >= 0 for record, _ in carrying)):
            placement = placement._replace(keeps_partitions=True)
            if self._target.evident:
                self._warn_of(placement, source)
        else:
            self._warn_of(placement, source)
        self._keeps_partitions = placement.keeps_partitions
        if not self._has_partitioner:
            self._has_partitioner = True
            self._producer.use_partitioner(placement.partitioner)
        for record, line, carried in sample:
            self._pass_on(record, line, self._loaded_partition(record, carried))

    def _loaded_partition(self, record: NewRecord, carried: int | None) -> int | None:
        """Return the partition of a line. An exported line whose partition the topic lacks is always moved."""
        if self._as_new:
            return None
        count = self._target.count or 1
        if carried is None or (self._keeps_partitions and (carried < count or record.timestamp < 0)):
            return carried
        if record.key is None:
            number = carried % count
        else:
            number, firsts, key = self._producer.partition_of(record.key), self._first_partitions, hash(record.key)
            if len(firsts) < _TRACKED_KEYS:
                firsts.setdefault(key, carried)
            if firsts.get(key, carried) != carried:
                self._merged.add(key)
        self._moved += number != carried
        return number

    def _pass_on(self, record: NewRecord, line: int, partition: int | None) -> None:
        is_searched = record.key is not None and record.value is None and self._searches
        if partition is None and record.key is not None and not is_searched:
            self._has_values = True
            self._choose_partitioner()
        if not (is_searched or self._held):
            self._producer.add(record, line, partition)
            return
        self._held.append((record, line, partition))
        self._held_bytes += record_bytes(record) + _RECORD_OVERHEAD_BYTES
        if self._held_bytes >= _HELD_BYTES:
            self._release_tombstones()

    def _choose_partitioner(self) -> None:
        """Choose the hash for keys without a partition, once."""
        if not self._has_partitioner:
            self._has_partitioner = True
            placement = choose_placement(self._choice, self._target)
            self._producer.use_partitioner(placement.partitioner)
            self._warn_of(placement, None)

    def _warn_of(self, placement: Placement, source: KeyLayout | None) -> None:
        topic = self._producer.topic
        if warning := placement_doubt(topic, placement, self._choice, self._target, source, "--partitioner "):
            self._front_end.warn(warning)

    def release(self) -> None:
        """Hand over all records that are held back."""
        self._release_sample()
        self._release_tombstones()

    def _release_tombstones(self) -> None:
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
        for record, line, partition in self._with_stored_keys(held, holders or {}):
            if holders is None or record.key is None or not (record.key in keys or record.key in holders):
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

    def _with_stored_keys(
        self, held: list[tuple[NewRecord, int, int | None]], holders: dict[bytes, set[int]]
    ) -> Iterator[tuple[NewRecord, int, int | None]]:
        """Yield the records, and in place of each tombstone one for each stored key that reads alike."""
        if self._spelling is None:
            yield from held
            return
        stored: dict[bytes, dict[bytes, None]] = {}
        for key in holders:
            stored.setdefault(self._spelling(key), {})[key] = None
        for record, line, partition in held:
            if record.key is None:
                yield record, line, partition
            elif record.value is not None:
                stored.setdefault(self._spelling(record.key), {})[record.key] = None
                yield record, line, partition
            else:
                for key in stored.get(self._spelling(record.key), [record.key]):
                    yield record._replace(key=key), line, partition

    def _holders(self, keys: set[bytes], *, places_keys: bool) -> dict[bytes, set[int]] | None:
        """Return None, after a warning, if the user may not read the topic, or if the search fails and no tombstone's
        partition depends on the search."""
        producer, deadline = self._producer, self._deadline()
        producer.flush()
        try:
            if not (self._ranges and self._has_values):  # the values of this input need no search
                self._ranges = key_placement.held_ranges(self._cluster, producer.topic, deadline)
            return key_placement.partitions_with_keys(
                self._cluster, self._ranges, keys, deadline, self._on_search, self._spelling
            )
        except LogctlError as error:
            if isinstance(error, AccessDenied):
                self._searches, self._has_partitioner = False, True
            elif places_keys:
                raise
            self._front_end.warn(key_placement.unsearched_warning(producer.topic, error))
            return None

    def _partitions(self, key: bytes, holders: dict[bytes, set[int]]) -> list[int]:
        numbers = holders.get(key, set())
        if not numbers and not self._has_values:
            self._missing_count += 1
            self._missing += [key] if len(self._missing) < NAMED_MAX else []
        if not numbers or self._has_values:
            self._choose_partitioner()
            numbers = numbers | {self._producer.partition_of(key)}
        return sorted(numbers)

    def _report_moves(self) -> None:
        topic, name = self._producer.topic, self._producer.options.partitioner
        if self._moved and not self._choice.named:
            reason = f"topic {topic} has other partitions or another partitioner than the source"
            if self._has_changed_keys:
                reason = "a key with another schema id has another hash"
            self._front_end.warn(
                f"{counted(self._moved, 'record')} did not keep the input's partition, because {reason}; the "
                f"partitioner {name} placed the keys"
            )
        if self._merged:
            self._front_end.warn(
                f"the input has {counted(len(self._merged), 'key')} in several partitions, whose records now share one "
                "partition in the order of the lines: an older value can have become a key's last value"
            )

    def _key_text(self, key: bytes) -> str:
        with suppress(KeyError, ValueError):  # no format of numbers, or a JSON record with an encoding of its own
            return number_text(key, self._key_format)
        return key_placement.quoted_key(self._spelling(key) if self._spelling else key)

    def report(self) -> None:
        """Say where the tombstones went, which keys the topic did not hold, and which values got no tombstone."""
        self._report_moves()
        if self._placed:
            counts = [f"{count:,} to partition {number}" for number, count in sorted(self._placed.items())]
            more = f", and the others to {counted(len(counts) - NAMED_MAX, 'more partition')}"
            self._front_end.note(
                f"tombstones: {', '.join(counts[:NAMED_MAX])}{more if len(counts) > NAMED_MAX else ''}"
            )
        if self._missing:
            unnamed = self._missing_count - len(self._missing)
            names = ", ".join(map(self._key_text, self._missing)) + (f" and {unnamed:,} more" if unnamed else "")
            self._front_end.warn(
                f"topic {self._producer.topic} has no value for {counted(self._missing_count, 'key')}: {names}; the "
                f"partitioner {self._producer.options.partitioner} placed those tombstones"
            )
        unreached = {key: numbers for key, numbers in self._unreached.items() if numbers}
        if warning := key_placement.unreached_warning(self._producer.topic, unreached, self._key_text):
            self._front_end.warn(warning)
