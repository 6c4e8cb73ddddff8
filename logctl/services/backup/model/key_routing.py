"""Chooses the partitions of records that were written to a topic with other partitions than its backup has.

A key goes to the partition that has the key's saved records. Any other key goes where its producer will send the key
from now on. A topic's producers can differ in their partitioner, so the partitioner is inferred for each producer id.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping
from itertools import islice
from typing import Final, NamedTuple

from logctl.client.producing.partitioner import KEY_HASHES, partition_for
from logctl.wire.records import NewRecord

_MOST_KEYS: Final = 1_000_000
"""So many keys are looked up among the saved records. Further keys follow the inferred partitioner."""
_SAMPLED_KEYS: Final = 200
_FITTING_SHARE: Final = 0.9

_Sample = Mapping[bytes, Collection[int]]
"""The partitions in which each key was seen."""


class PlacedRecord(NamedTuple):
    partition: int
    producer_id: int
    compression: int
    record: NewRecord


class KeyRouter:
    """Routes `new` records to the `count` partitions of the `saved` records, which are read only if necessary.

    `is_reshaped`: the new records come from another number of partitions. Otherwise a record moves only to correct its
    place, as after the growth of a topic that was created with one partition.
    """

    def __init__(
        self, saved: Iterable[PlacedRecord], new: Iterable[PlacedRecord], count: int, *, is_reshaped: bool
    ) -> None:
        self._count, self._is_reshaped = count, is_reshaped
        self._saved_in: dict[bytes, tuple[int, ...]] = {}
        self._partitioners: dict[int, str | None] = {}
        self.unplaced = 0
        """The number of keyed records for which neither saved records nor a partitioner were found."""
        written: defaultdict[int, dict[bytes, tuple[int]]] = defaultdict(dict)
        for partition, producer_id, _, record in new if count > 1 else ():
            if record.key is not None and (len(self._saved_in) < _MOST_KEYS or producer_id not in written):
                self._saved_in[record.key] = ()
                written[producer_id].setdefault(record.key, (partition,))
        if any(is_reshaped or not self._fitting(keys) for keys in written.values()):
            usual = self._fitting(self._look_up(saved))
            for producer_id, keys in written.items():
                known = {key: self._saved_in[key] for key in keys if self._saved_in[key]}
                fitting = self._fitting(known) if known else usual
                self._partitioners[producer_id] = max(fitting, key=usual.__contains__, default=None)

    def partition_of(self, placed: PlacedRecord) -> int:
        key, unmoved = placed.record.key, placed.partition % self._count
        if key is None or not self._partitioners:
            return unmoved
        saved_in, partitioner = self._saved_in.get(key, ()), self._partitioners[placed.producer_id]
        chosen = partition_for(key, self._count, partitioner) if partitioner else unmoved
        if not self._is_reshaped:
            return chosen if saved_in == (chosen,) else unmoved
        self.unplaced += not (saved_in or partitioner)
        return saved_in[-1] if saved_in and chosen not in saved_in else chosen

    def _look_up(self, saved: Iterable[PlacedRecord]) -> _Sample:
        """Note the partitions of the new keys among the saved records, and return a sample of all saved keys."""
        sample: dict[bytes, tuple[int]] = {}
        for partition, _, _, (key, *_) in saved:
            if key is None:
                continue
            if key in self._saved_in and partition not in self._saved_in[key]:
                self._saved_in[key] += (partition,)
            if len(sample) * self._count < _SAMPLED_KEYS * (partition + 1):
                sample[key] = (partition,)
        return sample

    def _fitting(self, sample: _Sample) -> list[str]:
        """Return the partitioners that explain the places of almost all keys."""
        keys = list(islice(sample, _SAMPLED_KEYS))
        hits = {name: sum(partition_for(key, self._count, name) in sample[key] for key in keys) for name in KEY_HASHES}
        return [name for name in KEY_HASHES if hits[name] >= _FITTING_SHARE * len(keys) > 0]
