"""Writes an instance's status to the control topic, and its changes to the log."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.services.mirror.model.control import ControlWriter, MirrorControl
from logctl.services.mirror.model.instance_status import (
    InstanceStatus,
    MirrorProblem,
    PartitionStatus,
    instance_of_key,
    status_records,
)
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.server.copier_types import CopiedProgress, CopierProgress
from logctl.services.mirror.server.membership import SlotAssignment
from logctl.services.mirror.server.shared_control import SharedControl


def partition_statuses(
    shared: SharedControl, assignment: SlotAssignment, progress: CopierProgress
) -> dict[TopicPartition, PartitionStatus]:
    """Of the assignment's partitions. Until the source has answered, a partition keeps its last reported end."""
    control, published = shared.control, shared.published
    stopped, statuses = published.stopped(), {}
    for partition in filter(assignment.owns, (*published.copied(), *stopped)):
        seen = CopiedProgress() if partition in stopped else progress.partitions.get(partition, CopiedProgress())
        stop = stopped.get(partition, seen.stop)
        if seen.source_end < 0:
            statuses[partition] = control.partitions.get(partition, PartitionStatus())._replace(stop=stop)
        else:
            oldest_ms = None if seen.oldest_timestamp_ms < 0 else seen.oldest_timestamp_ms
            statuses[partition] = PartitionStatus(seen.source_end, seen.source_seen_ms, oldest_ms, stop)
    return statuses


def stop_sentences(stops: Mapping[TopicPartition, PartitionStop]) -> list[str]:
    """A sentence for each topic and stop."""
    by_stop: dict[tuple[str, str], list[TopicPartition]] = {}
    for partition in sorted(stops):
        by_stop.setdefault((stops[partition].problem, stops[partition].advice), []).append(partition)
    return [
        f"{topic}:{','.join(map(str, numbers))} has stopped: {problem}; {advice}"
        for (problem, advice), partitions in by_stop.items()
        for topic, numbers in by_topic(partitions).items()
    ]


class StatusReporter:
    """Belongs to one thread. `stops` are those of the last status."""

    def __init__(self, cluster: Cluster, shared: SharedControl, interval_s: float, log: Callable[[str, str], None]):
        self.stops: dict[TopicPartition, PartitionStop] = {}
        self._shared = shared
        self._writer = ControlWriter(cluster, shared.control.name)
        self._interval_s = interval_s
        self._log = log
        self._last = time.monotonic(), 0, 0
        """Time, records and bytes of the last status."""
        self._problems: set[MirrorProblem] = set()

    def report(
        self,
        assignment: SlotAssignment,
        progress: CopierProgress,
        problems: Sequence[MirrorProblem],
        state: str,
        deadline: Deadline,
        schemas_checked_ms: int | None = None,
        has_denied_extras: bool = False,
    ) -> None:
        now_s, (last_s, records, size_bytes) = time.monotonic(), self._last
        self._last, span_s = (now_s, progress.records, progress.size_bytes), max(now_s - last_s, self._interval_s)
        status = InstanceStatus(
            assignment.instance,
            now_ms(),
            state,
            interval_ms=int(self._interval_s * 1000),
            is_leader=assignment.is_leader,
            slot=assignment.slot,
            records=progress.records,
            size_bytes=progress.size_bytes,
            records_per_s=round((progress.records - records) / span_s, 1),
            bytes_per_s=round((progress.size_bytes - size_bytes) / span_s, 1),
            away="source" if progress.source_away else "target" if progress.target_away else None,
            problems=tuple(problems),
            partitions=partition_statuses(self._shared, assignment, progress),
            schemas_checked_ms=schemas_checked_ms,
            has_denied_extras=has_denied_extras,
        )
        self._log_changes(status)
        control, wanted = self._shared.control, status_records(status)
        changed = [(key, value) for key, value in wanted.items() if control.records.get(key) != value]
        owners = {status.instance, *(self._replaced(control, assignment) if assignment.is_leader else ())}
        outdated = [(key, None) for key in control.records if key not in wanted and instance_of_key(key) in owners]
        self._writer.write([*changed, *outdated], deadline)

    def _replaced(self, control: MirrorControl, assignment: SlotAssignment) -> Iterator[str]:
        """The former instances, once the members have reported their partitions."""
        former = {found for key in control.records if (found := instance_of_key(key))} - set(assignment.members)
        if not former:
            return
        published, instances = self._shared.published, control.instances
        reported = {place for one in assignment.members if one in instances for place in instances[one].partitions}
        unreported = {*published.copied(), *published.stopped()} - reported
        yield from (one for one in former if one not in instances or unreported.isdisjoint(instances[one].partitions))

    def _log_changes(self, status: InstanceStatus) -> None:
        stops = {partition: one.stop for partition, one in status.partitions.items() if one.stop is not None}
        before = {partition: stop.cause for partition, stop in self.stops.items()}
        for sentence in stop_sentences({at: stop for at, stop in stops.items() if before.get(at) != stop.cause}):
            self._log("stopped", f"Copying {sentence}")
        going_on = sorted(at for at in before.keys() - stops.keys() if at in status.partitions)
        for topic, numbers in by_topic(going_on).items():
            self._log("resumed", f"The mirror resumes copying {topic}:{','.join(map(str, numbers))}")
        for area, problem, advice in status.problems:
            if area != "instance" and (area, problem, advice) not in self._problems:  # the runtime logs the others
                self._log(area, f"Problem: {problem}{f'; {advice}' if advice else ''}")
        self.stops, self._problems = stops, set(status.problems)
