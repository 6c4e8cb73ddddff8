"""Topics whose producers have stopped.

Many topics are quiet for a night or a weekend, so only a declared limit makes a silence a problem. A silence begins at
the topic's newest timestamp, or at the round that saw the topic grow, whichever is later: producers may stamp records
with old event times.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.health.causes.evidence import Evidence, Silence
from logctl.admin.health.causes.model import Cause, cause, positional, read_remedy
from logctl.admin.listings.units import duration_text
from logctl.admin.records.last_write import LastWrite, last_writes
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.durations import span_ms
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import matches, matching, refuse_regexes

OPTION: Final = "--max-silence"


class TopicProgress(NamedTuple):
    """`end`: the sum of the topic's end offsets. `seen_ms`: the first round with that end. `has_grown`: an earlier
    round saw another end."""

    end: int
    seen_ms: int
    has_grown: bool = False


def silence_limits(texts: Sequence[str]) -> tuple[tuple[str, int], ...]:
    """Return the pattern and the milliseconds of each `TOPIC=DURATION`. Raises UsageError."""
    limits = []
    for text in texts:
        pattern, _, duration = text.rpartition("=")
        limit_ms = span_ms(duration)
        if not pattern or not limit_ms:
            raise UsageError(f"{OPTION} {text}: expected a topic and a duration with a unit", "for example, orders=10m")
        limits.append((pattern, round(limit_ms)))
    refuse_regexes([pattern for pattern, _ in limits], OPTION)
    return tuple(limits)


def silence_of(progress: TopicProgress, write: LastWrite) -> Silence:
    """Return since when a topic has had no write."""
    if progress.has_grown:
        return Silence(progress.seen_ms)
    if write.at_ms is None:
        return Silence(progress.seen_ms, is_minimum=True)
    return Silence(write.at_ms)


class SilenceReader:
    """Follows the end offsets of the topics that have a limit."""

    def __init__(self, patterns: Sequence[str]) -> None:
        self._patterns = patterns
        self._progress: dict[str, TopicProgress] = {}
        self.silences: dict[str, Silence] = {}
        """Of the topics that the last round could judge."""

    def read(self, cluster: Cluster, evidence: Evidence, deadline: Deadline) -> None:
        """Read a round. Raises the first reason for which a topic could not be judged, after judging the others."""
        topics = evidence.view.topics
        counts = {name: len(topics[name].partitions) for name in matching(topics, self._patterns)}
        self._progress = {name: progress for name, progress in self._progress.items() if name in counts}
        self.silences = {}
        offsets = edges(cluster, {name: range(count) for name, count in counts.items()}, deadline)
        complete = {name: count for name, count in counts.items() if len(offsets.spans(name)) == count}
        for name in complete:
            self._follow(name, sum(end for _, end in offsets.spans(name).values()), evidence.now_ms)
        standing = {name: count for name, count in complete.items() if not self._progress[name].has_grown}
        writes = last_writes(cluster, standing, offsets, deadline)
        failures = list(offsets.failures.values())
        for name in complete:
            write = writes.get(name, LastWrite())
            if write.error:
                failures.append(write.error)
            elif write.at_ms is None and evidence.is_single_run:
                reason = write.doubt or "the topic was never written"
                hint = "add --watch, which follows the topic's offsets"
                failures.append(OperationFailed(f"the last write to topic {name} is unknown: {reason}", hint))
            else:
                self.silences[name] = silence_of(self._progress[name], write)
        if failures:
            raise failures[0]

    def _follow(self, name: str, end: int, now_ms: int) -> None:
        earlier = self._progress.get(name)
        if earlier is None or earlier.end != end:
            self._progress[name] = TopicProgress(end, now_ms, has_grown=earlier is not None)


def silent_topic_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield a cause for each topic that is silent beyond its shortest limit, and for each pattern without a topic."""
    limits: Mapping[str, int] = dict(sorted(evidence.limits.max_silence_ms, key=lambda limit: -limit[1]))
    for pattern in limits:
        if not matching(evidence.view.topics, [pattern]):
            yield cause(
                "topic-silent",
                "warning",
                f"topic {pattern}",
                f"Topic {pattern} is missing",
                f"no topic that this user may describe matches {OPTION} {pattern}",
                hint=f"correct {OPTION}, or create the topic",
                remedies=[read_remedy("list the topics", ["topic", "list"])],
            )
    for topic, silence in sorted(evidence.silences.items()):
        limit_ms = min(limit_ms for pattern, limit_ms in limits.items() if matches(topic, [pattern]))
        silent_ms = evidence.now_ms - silence.since_ms
        if silent_ms > limit_ms:
            length = f"{'at least ' if silence.is_minimum else ''}{duration_text(silent_ms)}"
            yield cause(
                "topic-silent",
                "warning",
                f"topic {topic}",
                f"Topic {topic} gets no records",
                f"no write for {length}; {OPTION} allows {duration_text(limit_ms)}",
                hint="check that the topic's producers run, and read their logs for refused writes",
                remedies=[
                    read_remedy("show the last record", ["record", "consume", "--newest", "1", *positional(topic)])
                ],
                since_ms=silence.since_ms,
            ) | {"may_be_older": silence.is_minimum}
