"""The series and the readiness of a mirror's instance. Each instance reports the partitions that it owns.

The copier reads nothing while it waits for the target. A scrape therefore asks the source for each end that the copier
has not just seen.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from logctl.client.admin.partition_offsets import edges
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.durations import record_age_ms
from logctl.common.errors import LogctlError
from logctl.common.metrics.exposition import Family, MetricKind
from logctl.services.mirror.model.account import AccountKind, SourceAccount
from logctl.services.mirror.model.account_records import stored_account
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.progress import CopyPosition, StopCause
from logctl.services.mirror.server.copier_types import CopiedProgress, CopierProgress
from logctl.services.mirror.server.copy_worker import CopyWorker
from logctl.services.mirror.server.membership import SlotAssignment
from logctl.services.mirror.server.shared_control import SharedControl
from logctl.services.mirror.server.target_check import known_offsets
from logctl.services.runtime.monitoring import ServiceMetrics
from logctl.wire.primitives import ZERO_UUID

_TOPIC: Final = ("mirror", "topic")
_AREAS: Final = ("instance", "topics", "acls", "schemas", "groups")
_WITHOUT_LAG: Final = (StopCause.SOURCE_RECREATED, StopCause.SOURCE_TRUNCATED, StopCause.SOURCE_DELETED)
"""The position is no offset of the source's present log."""
_CURRENT_MS: Final = 2000
"""For how long an end that the copier has seen counts as current."""


class MirrorMetrics(ServiceMetrics):
    """`assignment` gives the last assignment, also during a rebalance."""

    def __init__(
        self,
        shared: SharedControl,
        worker: CopyWorker,
        assignment: Callable[[], SlotAssignment | None],
        problems: Callable[[], list[MirrorProblem]],
        new_source_client: Callable[[], Client],
    ) -> None:
        self._mirror = shared.control.name
        self._shared = shared
        self._worker = worker
        self._assignment = assignment
        self._problems = problems
        self._new_source_client = new_source_client

    def obstacle(self) -> str:
        """A partition without a leader is no obstacle while other partitions are copied."""
        progress, assignment = self._worker.progress(), self._assignment()
        is_standby = assignment is not None and assignment.slot is None  # its last copier's errors are outdated
        is_copying = any(seen.is_copying for seen in progress.partitions.values())
        sides = {} if is_standby or is_copying else {"source": progress.source_away, "target": progress.target_away}
        found = [f"the {side} cluster does not answer: {cause}" for side, cause in sides.items() if cause]
        found += [problem.problem for problem in self._problems() if problem.area == "instance"]
        return found[0] if found else ""

    def families(self) -> Iterator[Family]:
        assignment, progress = self._assignment(), self._worker.progress()
        yield self._single("records_total", "counter", "Records copied to the target cluster.", progress.records)
        yield self._single("bytes_total", "counter", "Bytes copied to the target cluster.", progress.size_bytes)
        yield self._single("errors_total", "counter", "Errors that interrupted mirroring.", self._worker.failures)
        if assignment is None:
            return
        yield self._single(
            "leader", "gauge", "1 while this mirror instance is the leader, which synchronizes topics and groups.",
            assignment.is_leader,
        )  # fmt: skip
        areas = Counter(dict.fromkeys(_AREAS, 0))
        areas.update(problem.area for problem in self._problems())
        yield Family(
            "logctl_mirror_problems", "gauge", "Problems that `logctl mirror status` lists.", ("mirror", "area"),
            [((self._mirror, area), count) for area, count in areas.items()],
        )  # fmt: skip
        owned = self._owned(assignment, progress)
        commits_ms = [seen.position.updated_ms for seen in owned.values() if seen.position is not None]
        last_s = max(commits_ms) / 1000 if max(commits_ms, default=-1) >= 0 else None
        meaning = "Unix time at which the mirror last committed its copy progress."
        yield self._single("last_commit_timestamp_seconds", "gauge", meaning, last_s)
        yield from _partition_families(self._mirror, owned)
        yield left_behind_family(self._mirror, stored_account(self._shared.control) if assignment.is_leader else None)

    def fetch_families(self, deadline: Deadline) -> Iterator[Family]:
        """The positions are taken before the ends, so that a lag is never too small."""
        if (assignment := self._assignment()) is None:
            return
        owned, since_ms = self._owned(assignment, self._worker.progress()), now_ms() - _CURRENT_MS
        outdated = {
            partition: seen
            for partition, seen in owned.items()
            if _lag(seen) is not None and not (seen.is_copying and seen.source_seen_ms >= since_ms)
        }
        ends, error = self._read_ends(outdated, deadline) if outdated else ({}, None)
        owned |= {at: seen._replace(source_end=ends.get(at, -1)) for at, seen in outdated.items()}
        yield from lag_families(self._mirror, owned, now_ms())
        if error is not None:
            raise error

    def _read_ends(
        self, partitions: Mapping[TopicPartition, CopiedProgress], deadline: Deadline
    ) -> tuple[dict[TopicPartition, int], LogctlError | None]:
        """The ends that could be read and that belong to the log of the position, and the first error."""
        wanted = by_topic(partitions)
        try:
            with self._new_source_client() as client:
                source = Cluster(client)
                source.refresh(deadline, wanted)
                found = edges(source, wanted, deadline, first=False)
        except LogctlError as error:
            return {}, error
        ends = {
            partition: end
            for partition, end in known_offsets(found.stable, wanted).items()
            if partition in partitions
            and _continues(partitions[partition].position, source.topic_ids.get(partition[0], ZERO_UUID), end)
        }
        return ends, next(iter(found.failures.values()), None)

    def _single(self, name: str, kind: MetricKind, help_text: str, value: float | None) -> Family:
        return Family(f"logctl_mirror_{name}", kind, help_text, ("mirror",)).add(value, self._mirror)

    def _owned(self, assignment: SlotAssignment, progress: CopierProgress) -> dict[TopicPartition, CopiedProgress]:
        published = self._shared.published
        found = {partition: progress.partitions.get(partition, CopiedProgress()) for partition in published.copied()}
        found |= {partition: CopiedProgress(stop=stop) for partition, stop in published.stopped().items()}
        return {partition: seen for partition, seen in found.items() if assignment.owns(partition)}


def _continues(position: CopyPosition | None, topic_id: bytes, end: int) -> bool:
    """False if the source was created again or truncated since the position was committed."""
    if position is None:
        return True
    is_same_topic = topic_id == position.source_topic_id or ZERO_UUID in (topic_id, position.source_topic_id)
    return is_same_topic and end >= position.source_offset


def _of_topics(partitions: Mapping[TopicPartition, CopiedProgress]) -> dict[str, list[CopiedProgress]]:
    return {topic: [partitions[topic, at] for at in numbers] for topic, numbers in by_topic(partitions).items()}


def _partition_families(mirror: str, partitions: Mapping[TopicPartition, CopiedProgress]) -> list[Family]:
    owned = Family("logctl_mirror_partitions", "gauge", "Partitions assigned to this mirror instance.", _TOPIC)
    stopped = Family(
        "logctl_mirror_stopped_partitions", "gauge", "Partitions that the mirror stopped copying after a fault.", _TOPIC
    )
    for topic, of_topic in _of_topics(partitions).items():
        owned.add(len(of_topic), mirror, topic)
        stopped.add(sum(seen.stop is not None for seen in of_topic), mirror, topic)
    return [owned, stopped]


def left_behind_family(mirror: str, account: SourceAccount | None) -> Family:
    """Without an account the family has no series."""
    family = Family(
        "logctl_mirror_left_behind", "gauge",
        "Selected topics or groups with records or offsets that are not copied. Only the leader reports them.",
        ("mirror", "kind"),
    )  # fmt: skip
    if account is not None:
        counts = Counter(item.kind for item in account.undecided())
        for kind in (AccountKind.TOPIC, AccountKind.GROUP):
            family.add(counts[kind], mirror, kind.value)
    return family


def lag_families(mirror: str, partitions: Mapping[TopicPartition, CopiedProgress], time_ms: int) -> list[Family]:
    """As in `mirror status`, a topic has no lag while the lag of one of its partitions is unknown."""
    offsets = Family(
        "logctl_mirror_lag_offsets", "gauge", "Number of source offsets that the mirror has not copied yet.", _TOPIC
    )
    seconds = Family("logctl_mirror_lag_seconds", "gauge", "Age in seconds of the oldest uncopied record.", _TOPIC)
    for topic, of_topic in _of_topics(partitions).items():
        lags = [lag for seen in of_topic if (lag := _lag(seen)) is not None]
        if len(lags) < len(of_topic):
            continue
        offsets.add(sum(lags), mirror, topic)
        oldest_ms = min((seen.oldest_timestamp_ms for seen in of_topic if _lag(seen)), default=time_ms)
        age_ms = record_age_ms(oldest_ms, time_ms)
        seconds.add(None if age_ms is None else age_ms / 1000, mirror, topic)
    return [offsets, seconds]


def _lag(seen: CopiedProgress) -> int | None:
    if seen.source_end < 0 or (seen.stop is not None and seen.stop.cause in _WITHOUT_LAG):
        return None
    return max(0, seen.source_end - (0 if seen.position is None else seen.position.source_offset))
