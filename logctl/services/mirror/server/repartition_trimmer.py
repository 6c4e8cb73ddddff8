"""Purges the copies of repartition topics as their application purges the originals, which have no retention."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Final

from logctl.client.admin.offsets import Failures, fetch_offsets
from logctl.client.admin.partitions import delete_records
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic, list_offsets
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.group_rules import GroupTranslation
from logctl.services.mirror.model.offset_map import Accuracy, OffsetTranslator
from logctl.services.mirror.model.repartitions import read_readers
from logctl.services.mirror.server.shared_control import SharedControl
from logctl.wire.special_timestamps import EARLIEST

_TIMEOUT_S: Final = 15.0
"""A partition without a leader delays the next round of groups by this time."""


class RepartitionTrimmer:
    """Runs after each round of groups, in its thread. A failure loses nothing, so it is only logged."""

    def __init__(self, source: Cluster, target: Cluster, shared: SharedControl, log: Callable[[str], None]) -> None:
        self._source = source
        self._target = target
        self._shared = shared
        self._log = log
        self._map = OffsetTranslator(target, shared.control.name)
        self._done: dict[TopicPartition, int] = {}
        """The source's first offset at the last complete trim."""
        self._logged: set[str] = set()

    def trim(self, translations: Sequence[GroupTranslation], deadline: Deadline) -> None:
        """`translations`: of the round. No record is deleted that one of their groups has yet to read on the target."""
        try:
            errors = self._trim(translations, deadline.at_most(_TIMEOUT_S))
        except LogctlError as error:
            errors = [error]
        lines = {
            f"Purged records stay in the copy of a repartition topic: {error.message}"
            + "; grant Delete on the copy to the mirror's user" * isinstance(error, AccessDenied)
            for error in errors
        }
        for line in sorted(lines - self._logged):
            self._log(line)
        self._logged = lines

    def _trim(self, translations: Sequence[GroupTranslation], deadline: Deadline) -> list[LogctlError]:
        statuses = self._shared.control.partitions
        topics = {
            partition: topic
            for partition, topic in self._shared.published.copied().items()
            if topic.may_be_repartition and not (partition in statuses and statuses[partition].stop)
        }
        firsts = self._new_purges(topics, deadline) if topics else {}
        if not firsts:
            return []
        self._map.refresh(deadline)
        committed = self._committed([entry for entry in translations if entry.partition in firsts], deadline)
        cuts, complete = {}, {}
        for partition, first in firsts.items():
            topic, position = topics[partition], self._map.position(partition)
            if position is None or position[:2] != (topic.source_id, topic.target_id) or position.target_only.records:
                continue
            translation, copy = self._map.translate(partition, first), (topic.target, partition[1])
            if translation is not None and translation.accuracy is not Accuracy.BEFORE_MAP:
                cuts[copy] = min(translation.offset, committed.get(partition, translation.offset))
                if translation == (cuts[copy], Accuracy.EXACT):
                    complete[copy] = partition
        outcomes = delete_records(self._target, cuts, deadline) if cuts else {}
        for copy, error in outcomes.items():
            if copy in complete and (error is None or isinstance(error, AccessDenied)):
                self._done[complete[copy]] = firsts[complete[copy]]
        return [error for error in outcomes.values() if error is not None]

    def _new_purges(
        self, topics: Mapping[TopicPartition, MirroredTopic], deadline: Deadline
    ) -> dict[TopicPartition, int]:
        """Return the source's first offsets in the partitions that were purged since their last trim."""
        self._source.refresh(deadline, by_topic(topics))
        firsts = list_offsets(self._source, dict.fromkeys(topics, EARLIEST), False, deadline)
        firsts = {partition: first for partition, first in firsts.items() if first != self._done.get(partition, 0)}
        readers = read_readers(self._source, firsts, deadline)
        return {partition: first for partition, first in firsts.items() if readers[partition].have_purged(first)}

    def _committed(self, translations: Sequence[GroupTranslation], deadline: Deadline) -> dict[TopicPartition, int]:
        """Return the lowest offset of the groups on the target, by source partition."""
        failures: Failures = {}
        present = fetch_offsets(self._target, sorted({entry.group for entry in translations}), failures, deadline)
        for failure in failures.values():
            raise failure
        lowest: dict[TopicPartition, int] = {}
        for entry in translations:
            if (committed := present[entry.group].get(entry.target_partition)) is not None:
                lowest[entry.partition] = min(committed.offset, lowest.get(entry.partition, committed.offset))
        return lowest
