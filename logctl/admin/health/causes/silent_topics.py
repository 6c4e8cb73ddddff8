"""Topics whose producers have stopped.

Many topics are quiet for a night or a weekend, so only a declared limit makes a silence a problem. A silence begins at
the topic's newest timestamp, or at the round that saw the topic grow, whichever is later: producers may stamp records
with old event times.

A topic without a limit gets a note if rounds have seen it grow several times, and it has since been silent for much
longer than in the last week. Only end offsets decide that. After a day the topic counts as quiet.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.health.causes.evidence import Evidence, Silence
from logctl.admin.health.causes.model import Cause, Level, cause, positional, read_remedy
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import join_names
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.records.last_write import LastWrite, last_writes
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.durations import span_ms
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import matches, matching, refuse_regexes

OPTION: Final = "--max-silence"


_NOTES: Final = 5
_WRITES: Final = 3
_SHORTEST_MS: Final = 300_000
_DAY_MS: Final = 86_400_000
_LONG_STEP_MS: Final = 150_000
"""Between rounds that are further apart, a timestamp dates a write better than the later round does."""


class TopicProgress(NamedTuple):
    """`end`: the sum of the topic's end offsets. `seen_ms`: the first round with that end, and `before_ms`: the round
    before; 0 without one. `read_ms`: the last round. `writes`: the rounds that saw a new end. `pause_ms`: the longest
    time without one, which ended at `paused_ms`."""

    end: int
    seen_ms: int
    before_ms: int = 0
    read_ms: int = 0
    writes: int = 0
    pause_ms: int = 0
    paused_ms: int = 0

    @property
    def is_dated(self) -> bool:
        """Return whether two close rounds enclose the last write."""
        return bool(self.before_ms) and self.seen_ms - self.before_ms <= _LONG_STEP_MS

    @property
    def has_gone_silent(self) -> bool:
        return self.writes >= _WRITES and max(_SHORTEST_MS, 3 * self.pause_ms) < self.read_ms - self.seen_ms < _DAY_MS

    def after(self, end: int, now_ms: int) -> TopicProgress:
        """Return the progress after a round with this end."""
        if end == self.end:
            return self._replace(read_ms=now_ms)
        pause = self.read_ms - self.seen_ms, now_ms
        if now_ms - self.paused_ms <= 7 * _DAY_MS:
            pause = max(pause, (self.pause_ms, self.paused_ms))
        return TopicProgress(end, now_ms, self.read_ms, now_ms, self.writes + 1, *pause)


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
    if write.at_ms is not None and write.at_ms >= progress.before_ms:
        return Silence(write.at_ms)
    return Silence(progress.seen_ms, is_minimum=not progress.is_dated)


class SilenceReader:
    """Follows the end offsets of the topics that have a limit, and of all others but the internal topics."""

    def __init__(self, patterns: Sequence[str]) -> None:
        self._patterns = patterns
        self.progress: dict[str, TopicProgress] = {}
        self.silences: dict[str, Silence] = {}
        """Of the topics that the last round could judge."""

    def read(self, cluster: Cluster, view: ClusterView, now_ms: int, deadline: Deadline, *, is_watcher: bool) -> None:
        """Read a round. Raises the first reason for which a topic with a limit could not be judged, after judging the
        others."""
        declared, self.silences = set(matching(view.topics, self._patterns)), {}
        topics = (topic for name, topic in view.topics.items() if name in declared or not name.startswith("_"))
        counts = {topic.name: len(topic.partitions) for topic in topics}
        self.progress = {name: progress for name, progress in self.progress.items() if name in counts}
        offsets = edges(cluster, {name: range(count) for name, count in counts.items()}, deadline, first=bool(declared))
        complete = {}
        for name, count in counts.items():
            if len(ends := [end for end in offsets.end.of(name) if end is not None]) == count:
                earlier = self.progress.get(name) or TopicProgress(sum(ends), now_ms)
                progress = self.progress[name] = earlier.after(sum(ends), now_ms)
                if name in declared:
                    complete[name] = count
                elif progress.has_gone_silent:
                    self.silences[name] = Silence(progress.seen_ms, not progress.is_dated)
        undated = {name: count for name, count in complete.items() if not self.progress[name].is_dated}
        writes = last_writes(cluster, undated, offsets, deadline) if undated else {}
        failures = list(offsets.failures.values()) if declared - complete.keys() else []
        for name in complete:
            write, progress = writes.get(name, LastWrite()), self.progress[name]
            if write.error:
                failures.append(write.error)
            elif write.at_ms is None and not (is_watcher or progress.before_ms or progress.seen_ms < now_ms):
                reason = write.doubt or "the topic was never written"
                hint = "repeat the command or add --watch: later rounds follow the topic's offsets"
                failures.append(OperationFailed(f"the last write to topic {name} is unknown: {reason}", hint))
            else:
                self.silences[name] = silence_of(progress, write)
        if failures:
            raise failures[0]


def silent_topic_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield a warning for each topic that is silent beyond its shortest limit, and for each pattern without a topic.
    Yield a note for the topics without a limit that have gone silent."""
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
    undeclared = []
    for topic, silence in sorted(evidence.silences.items()):
        limit_ms = min((limit_ms for pattern, limit_ms in limits.items() if matches(topic, [pattern])), default=None)
        if limit_ms is None:
            undeclared.append(_silent_topic(evidence, topic, "info", "until then it was written steadily"))
        elif evidence.now_ms - silence.since_ms > limit_ms:
            yield _silent_topic(evidence, topic, "warning", f"{OPTION} allows {duration_text(limit_ms)}")
    if len(undeclared) > _NOTES + 1:
        names = [note["subject"].removeprefix("topic ") for note in undeclared[_NOTES:]]
        title = f"{len(names):,} more topics get no records"
        undeclared[_NOTES:] = [cause("topic-silent", "info", "cluster", title, join_names(names), extent=len(names))]
    yield from undeclared


def _silent_topic(evidence: Evidence, topic: str, severity: Level, why: str) -> Cause:
    silence = evidence.silences[topic]
    length = f"{'at least ' if silence.is_minimum else ''}{duration_text(evidence.now_ms - silence.since_ms)}"
    hint = "check that the topic's producers run, and read their logs for refused writes"
    return cause(
        "topic-silent",
        severity,
        f"topic {topic}",
        f"Topic {topic} gets no records",
        f"no write for {length}; {why}",
        hint=hint + (f"; {OPTION} {topic}=DURATION makes this a warning" if severity == "info" else ""),
        remedies=[read_remedy("show the last record", ["record", "consume", "--newest", "1", *positional(topic)])],
        since_ms=silence.since_ms,
    ) | {"may_be_older": silence.is_minimum}
