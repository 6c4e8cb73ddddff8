"""The leading instance's deletion of expired records on the copies, whose brokers apply no retention by time.

A record is deleted when the source no longer has it, and it is older than the copy's retention. So the copy keeps what
the source keeps, and a purge of the source does not reach the copy. Nothing is deleted while either fact is unknown.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping
from typing import Final

from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.partitions import delete_records
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.services.mirror.model.expired_records import ExpirySearch, find_expired
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.source_starts import SourceStarts
from logctl.services.mirror.model.topic_plan import PlannedTopic, TopicsPlan
from logctl.services.mirror.model.topic_settings import RETENTION_MS

_ROUNDS_PER_CHECK: Final = 6
_SEARCH_S: Final = 10.0


class CopyRetention:
    """Belongs to one thread, as do its two clusters."""

    def __init__(self, source: Cluster, target: Cluster) -> None:
        self._source, self._target = source, target
        self._starts: SourceStarts | None = None
        self._rounds = 0
        self._problems: list[MirrorProblem] = []
        self._oldest: dict[tuple[bytes | None, int], tuple[int, int]] = {}
        """By topic id and partition: a log start, and the time of the first record there."""
        self._started = now_ms(), time.monotonic()

    def apply(self, plan: TopicsPlan, deadline: Deadline) -> list[MirrorProblem]:
        """Delete in the first and every sixth round of topics. Returns the problems of the last deletion."""
        if self._rounds % _ROUNDS_PER_CHECK == 0:
            try:
                self._problems = list(_problems(self._delete(plan, deadline.at_most(deadline.left_s / 2))))
            except Cancelled:
                raise
            except LogctlError as error:
                problem = f"cannot delete the copies' expired records: {error.message}"
                self._problems = [MirrorProblem("topics", problem, error.hint)]
        self._rounds += 1
        return self._problems

    def _time_ms(self) -> int:
        """A clock that is stepped forward makes no record older."""
        started_ms, started_s = self._started
        return min(now_ms(), started_ms + round((time.monotonic() - started_s) * 1000))

    def _delete(self, plan: TopicsPlan, deadline: Deadline) -> dict[TopicPartition, LogctlError]:
        topics = {
            topic.target: topic
            for topic in plan.topics.values()
            if RETENTION_MS in topic.settings.held_back and not topic.has_other_records
        }
        if not topics:
            return {}
        if self._starts is None:
            self._starts = SourceStarts(self._source, self._target, plan.definition)
        time_ms = self._time_ms()
        ids = {topic.source: topic.target_id for topic in topics.values() if topic.target_id}
        searches = dict(self._searches(topics, self._starts.read(ids, deadline), time_ms, deadline))
        firsts = {partition: search.offset for partition, search in searches.items()}
        find_expired(self._target, searches, time_ms, deadline.at_most(_SEARCH_S))
        for (name, number), search in searches.items():
            if search.kept_ms is not None:
                self._oldest[topics[name].target_id, number] = search.offset, search.kept_ms
        offsets = {key: search.offset for key, search in searches.items() if search.offset > firsts[key]}
        errors = {partition: search.error for partition, search in searches.items()}
        errors.update(delete_records(self._target, offsets, deadline) if offsets else {})
        return {partition: error for partition, error in errors.items() if error is not None}

    def _searches(
        self, topics: Mapping[str, PlannedTopic], starts: Mapping[TopicPartition, int], time_ms: int, deadline: Deadline
    ) -> Iterator[tuple[TopicPartition, ExpirySearch]]:
        """Yield a search for each partition that may have expired records before the source's start."""
        self._target.refresh(deadline, list(topics))
        held = edges(self._target, {name: range(topic.partitions) for name, topic in topics.items()}, deadline)
        known, self._oldest = self._oldest, {}
        for name, topic in topics.items():
            cutoff_ms = time_ms - int(topic.settings.held_back[RETENTION_MS])
            for number, (first, end) in enumerate(zip(held.first.of(name), held.stable.of(name), strict=False)):
                if first is None or end is None or first >= (limit := min(end, starts.get((name, number), 0))):
                    continue
                oldest = known.get((topic.target_id, number))
                if oldest is not None and oldest[0] == first and oldest[1] >= cutoff_ms:
                    self._oldest[topic.target_id, number] = oldest
                else:
                    yield (name, number), ExpirySearch(first, limit, end, cutoff_ms)


def _problems(errors: Mapping[TopicPartition, LogctlError]) -> Iterator[MirrorProblem]:
    denied = {topic: error for (topic, _), error in errors.items() if isinstance(error, AccessDenied)}
    failed = {topic: error for (topic, _), error in errors.items() if topic not in denied}
    for failures in [failures for failures in (denied, failed) if failures]:
        first, more = min(failures), len(failures) - 1
        problem = f"expired records stay in topic {first}{f' and {more:,} more' * bool(more)} on the target cluster"
        if failures is denied:
            advice = "grant the mirror's user Delete on the copies, or set retention.ms on them yourself"
            yield MirrorProblem("topics", f"{problem}, because the mirror may not delete records", advice)
        else:
            yield MirrorProblem("topics", f"{problem}: {failures[first].message}", "the mirror retries automatically")
