"""Purges the copies of repartition topics as their application purges the originals, which have no retention."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Final

from logctl.client.admin.offsets import Failures, fetch_offsets
from logctl.client.admin.partitions import delete_records
from logctl.client.admin.repartitions import purged_partitions
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, by_topic, list_offsets
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.group_rules import GroupTranslation
from logctl.services.mirror.model.source_starts import SourceStarts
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
        self._starts: SourceStarts | None = None
        self._logged: set[str] = set()

    def trim(self, translations: Sequence[GroupTranslation], deadline: Deadline) -> None:
        """`translations`: of the round. No record is deleted that one of their groups has yet to read on the target."""
        try:
            errors = self._trim(translations, deadline.at_most(_TIMEOUT_S))
        except LogctlError as error:
            errors = [error]
        lines = {
            f"Cannot delete the purged records in the copy of a repartition topic: {error.message}"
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
        cuts = self._cuts(topics, deadline) if topics else {}
        entries = [entry for entry in translations if entry.target_partition in cuts]
        for copy, offset in self._committed(entries, deadline):
            cuts[copy] = min(cuts[copy], offset)
        outcomes = delete_records(self._target, cuts, deadline) if cuts else {}
        return [error for error in outcomes.values() if error is not None]

    def _cuts(self, topics: Mapping[TopicPartition, MirroredTopic], deadline: Deadline) -> dict[TopicPartition, int]:
        """Return the offsets before which the copies still have purged records."""
        if self._starts is None:
            assert self._shared.control.definition is not None, "a published topic has a definition"
            self._starts = SourceStarts(self._source, self._target, self._shared.control.definition)
        starts = self._starts.read({topic.source: topic.target_id for topic in topics.values()}, deadline)
        copies = {partition: (topic.target, partition[1]) for partition, topic in topics.items()}
        copies = {partition: copy for partition, copy in copies.items() if copy in starts}
        held = _first_offsets(self._target, copies.values(), deadline)
        longer = [partition for partition, copy in copies.items() if held[copy] < starts[copy]]
        purged = purged_partitions(self._source, _first_offsets(self._source, longer, deadline), deadline)
        return {copies[partition]: starts[copies[partition]] for partition in purged}

    def _committed(
        self, translations: Sequence[GroupTranslation], deadline: Deadline
    ) -> Iterator[tuple[TopicPartition, int]]:
        """Yield the groups' present offsets on the target."""
        failures: Failures = {}
        present = fetch_offsets(self._target, sorted({entry.group for entry in translations}), failures, deadline)
        for failure in failures.values():
            raise failure
        for entry in translations:
            if (committed := present[entry.group].get(entry.target_partition)) is not None:
                yield entry.target_partition, committed.offset


def _first_offsets(
    cluster: Cluster, partitions: Collection[TopicPartition], deadline: Deadline
) -> dict[TopicPartition, int]:
    if not partitions:
        return {}
    cluster.refresh(deadline, by_topic(partitions))
    return list_offsets(cluster, dict.fromkeys(partitions, EARLIEST), False, deadline)
