"""The leading instance's deletion of expired records on the copies, whose brokers apply no retention by time.

A record is deleted when the source no longer has it, and it is older than the copy's retention. So the copy keeps what
the source keeps, and a purge of the source does not reach the copy. Nothing is deleted while either fact is unknown.
A record's age is never more than by the clock of the target's brokers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final

from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.partitions import delete_records
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.services.mirror.model.expired_records import ExpirySearch, find_expired
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import CopyPosition
from logctl.services.mirror.model.source_starts import SourceStarts
from logctl.services.mirror.model.topic_plan import PlannedTopic, TopicsPlan
from logctl.services.mirror.model.topic_settings import RETENTION_MS
from logctl.services.mirror.model.unselected_copies import release_unselected
from logctl.services.mirror.server.target_clock import target_time_ms

_ROUNDS_PER_CHECK: Final = 6
_SEARCH_S: Final = 10.0
_TOPICS_LOGGED: Final = 10
_PARTITIONS_LOGGED: Final = 5


class CopyRetention:
    """Belongs to one thread, as do its two clusters."""

    def __init__(self, source: Cluster, target: Cluster, log: Callable[[str], None]) -> None:
        self._source, self._target, self._log = source, target, log
        self._starts: SourceStarts | None = None
        self._rounds = 0
        self._problems: list[MirrorProblem] = []
        self._oldest: dict[tuple[bytes | None, int], tuple[int, int]] = {}
        """By topic id and partition: a log start, and the time of the first record there."""
        self._copied: dict[tuple[bytes | None, int], CopyPosition] = {}
        """By topic id and partition: the first position seen since a record without a usable time is the oldest."""

    def apply(self, plan: TopicsPlan, deadline: Deadline) -> list[MirrorProblem]:
        """Delete in the first and every sixth round of topics, and hand the copies that are no longer mirrored to their
        brokers. Returns the problems of the last such round."""
        if self._rounds % _ROUNDS_PER_CHECK == 0:
            self._problems, deadline = [], deadline.at_most(deadline.left_s / 2)
            tasks = {
                "set the retention of excluded copies": self._release,
                "delete the copies' expired records": self._delete,
            }
            for action, task in tasks.items():
                try:
                    self._problems += task(plan, deadline)
                except Cancelled:
                    raise
                except LogctlError as error:
                    self._problems.append(MirrorProblem("topics", f"cannot {action}: {error.message}", error.hint))
        self._rounds += 1
        return self._problems

    def _release(self, plan: TopicsPlan, deadline: Deadline) -> list[MirrorProblem]:
        released, refusals = release_unselected(self._target, plan, deadline)
        for copy, retention_ms in released.items():
            self._log(
                f"Topic {copy} on the target cluster is no longer mirrored: {RETENTION_MS} changed to {retention_ms}"
            )
        advice = "grant the mirror's user AlterConfigs on the copy until the mirror has set that value"
        return [MirrorProblem("topics", refusal, advice) for refusal in refusals]

    def _delete(self, plan: TopicsPlan, deadline: Deadline) -> list[MirrorProblem]:
        topics = {
            topic.target: topic
            for topic in plan.topics.values()
            if RETENTION_MS in topic.settings.held_back and not topic.has_other_records
        }
        if not topics:
            return []
        if self._starts is None:
            self._starts = SourceStarts(self._source, self._target, plan.definition)
        time_ms = now_ms()
        ids = {topic.source: topic.target_id for topic in topics.values() if topic.target_id}
        searches = dict(self._searches(topics, self._starts.read(ids, deadline), time_ms, deadline))
        if not searches:
            return []
        ahead_ms = max(0, time_ms - target_time_ms(self._target, plan.definition.name, deadline))
        for search in searches.values():
            search.cutoff_ms -= ahead_ms
        firsts = {partition: search.offset for partition, search in searches.items()}
        find_expired(self._target, searches, time_ms - ahead_ms, deadline.at_most(_SEARCH_S))
        if waiting := {key: search for key, search in searches.items() if search.awaits_time}:
            self._age_by_positions(topics, waiting, read_positions(self._target, plan.definition.name, deadline))
        for (name, number), search in searches.items():
            if search.kept_ms is not None:
                self._oldest[topics[name].target_id, number] = search.offset, search.kept_ms
        offsets = {key: search.offset for key, search in searches.items() if search.offset > firsts[key]}
        errors = {partition: search.error for partition, search in searches.items()}
        outcomes = delete_records(self._target, offsets, deadline) if offsets else {}
        self._log_deletions({key: (firsts[key], end) for key, end in offsets.items() if outcomes.get(key) is None})
        return list(_problems({key: error for key, error in (errors | outcomes).items() if error is not None}))

    def _age_by_positions(
        self,
        topics: Mapping[str, PlannedTopic],
        searches: Mapping[TopicPartition, ExpirySearch],
        positions: Mapping[TopicPartition, CopyPosition],
    ) -> None:
        """Advance the searches behind positions that have expired: all records before one were copied by its time."""
        for (name, number), search in searches.items():
            topic, key = topics[name], (topics[name].target_id, number)
            if (position := positions.get((topic.source, number))) is None or position.target_topic_id != key[0]:
                continue
            if self._copied.setdefault(key, position).updated_ms < search.cutoff_ms:
                search.pass_to(self._copied.pop(key).target_offset)

    def _log_deletions(self, spans: Mapping[TopicPartition, tuple[int, int]]) -> None:
        by_topic: dict[str, list[str]] = {}
        for (topic, number), (first, end) in sorted(spans.items()):
            by_topic.setdefault(topic, []).append(f"offsets {first} to {end - 1} of partition {number}")
        for topic, parts in list(by_topic.items())[:_TOPICS_LOGGED]:
            more = len(parts) - _PARTITIONS_LOGGED
            shown = ", ".join(parts[:_PARTITIONS_LOGGED]) + f", and in {more:,} more" * (more > 0)
            self._log(f"Deleted expired records of topic {topic} on the target cluster: {shown}")
        if (more := len(by_topic) - _TOPICS_LOGGED) > 0:
            self._log(f"Deleted expired records of further topics on the target cluster: {more:,}")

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
