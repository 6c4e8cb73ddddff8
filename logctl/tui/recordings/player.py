"""Playing a recording: it takes the place of the threads that read a cluster.

`turn` delivers what the watched sources had found at the current position; the screen calls it several times a second.
"""

from __future__ import annotations

import time
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import time_text
from logctl.common.errors import OperationFailed
from logctl.tui.data.collect import Collector, Item, PolledSource, Reading, ReadItems
from logctl.tui.data.sources import HEALTH
from logctl.tui.data.trends import SPAN_S, TREND_SOURCES
from logctl.tui.recordings.recording import ClusterRecording, RecordedReading, RecordedSource

_OF_PARTITIONS: Final = "partitions "
"""The partitions of a topic or of a broker are among all partitions."""
SPEEDS: Final = (0.5, 1, 2, 5, 10, 30, 60, 300)


class RecordedFinding(NamedTuple):
    """A finding of the health checks, and when it appeared."""

    at_s: float
    sentence: str


class RecordingPlayer(Collector):
    """`now_s` is the recording's clock, in seconds since 1970."""

    def __init__(self, recording: ClusterRecording, clock: Callable[[], float] = time.monotonic) -> None:
        super().__init__(_no_cluster, lambda reading: None)
        self.recording = recording
        self.playing = True
        self.speed: float = 1
        self.findings = _findings(recording.readings.get(HEALTH.name))
        self._clock = clock
        self._at_s = recording.began_s
        self._since_s = clock()
        self._watched: Sequence[PolledSource] = ()
        self._delivered: dict[str, int] = {}

    def deliver_to(self, deliver: Callable[[Reading], None]) -> RecordingPlayer:
        """Set the receiver of readings."""
        self._deliver = deliver
        return self

    # -- as a collector ------------------------------------------------------------------------------------------------

    def watch(self, sources: Sequence[PolledSource]) -> None:
        """Deliver what these sources had found, and nothing of others."""
        self._watched = list({source.name: source for source in sources}.values())
        names = {source.name for source in self._watched}
        self._delivered = {name: at for name, at in self._delivered.items() if name in names}
        self.turn()

    def read_now(self) -> None:
        """There is nothing to read."""

    def close(self) -> None:
        """There is nothing to stop."""

    # -- the position --------------------------------------------------------------------------------------------------

    def now_s(self) -> float:
        """The position, as the time at which it was recorded."""
        if not self.playing:
            return self._at_s
        return min(self.recording.ended_s, self._at_s + (self._clock() - self._since_s) * self.speed)

    @property
    def share(self) -> float:
        """The position from 0, the beginning, to 1."""
        length_s = self.recording.ended_s - self.recording.began_s
        return (self.now_s() - self.recording.began_s) / length_s if length_s > 0 else 1.0

    def go_to(self, at_s: float) -> None:
        """Go to a time, or to the beginning or the end where that is nearer."""
        self._at_s = min(self.recording.ended_s, max(self.recording.began_s, at_s))
        self._since_s = self._clock()
        self.turn()

    def go_to_share(self, share: float) -> None:
        """Go to a part of the whole: 0.5 is the middle."""
        self.go_to(self.recording.began_s + share * (self.recording.ended_s - self.recording.began_s))

    def play(self, playing: bool) -> None:
        """Play, from the beginning where the end was reached; or stay here."""
        at_s = self.now_s()
        if playing and at_s >= self.recording.ended_s:
            at_s = self.recording.began_s
        self.playing = playing
        self.go_to(at_s)

    def change_speed(self, step: int) -> None:
        """To the next faster speed with 1, to the next slower one with -1."""
        at_s = self.now_s()
        self.speed = SPEEDS[min(len(SPEEDS) - 1, max(0, SPEEDS.index(self.speed) + step))]
        self.go_to(at_s)

    def go_to_finding(self, step: int) -> RecordedFinding | None:
        """Go to the next time at which a finding appeared with 1, to the one before with -1. None: there is none."""
        times = [one.at_s for one in self.findings]
        now_s = self.now_s()
        place = bisect_right(times, now_s) if step > 0 else bisect_left(times, now_s) - 1
        if not 0 <= place < len(times):
            return None
        self.go_to(times[place])
        return self.findings[place]

    def turn(self) -> None:
        """Deliver what has changed since the last turn; stop at the end."""
        now_s = self.now_s()
        if now_s >= self.recording.ended_s:
            self.playing, self._at_s = False, now_s
        for source in self._watched:
            found, _ = self._found(source.name)
            place = -1 if found is None else bisect_right(found.times, now_s) - 1
            if self._delivered.get(source.name) != place:
                if found is not None and source.name in TREND_SOURCES:
                    self._deliver_skipped(found, self._delivered.get(source.name), place)
                self._delivered[source.name] = place
                self._deliver(self._reading(source.name, place))

    def _deliver_skipped(self, source: RecordedSource, delivered: int | None, place: int) -> None:
        """The readings before a position, as far back as a graph reaches."""
        first = bisect_left(source.times, self.now_s() - SPAN_S)
        for skipped in range(first if delivered is None or delivered > place else max(first, delivered + 1), place):
            self._deliver(source[skipped].reading)

    def _found(self, source: str) -> tuple[RecordedSource | None, str]:
        """Where a source's readings are, and the part of them that it is about, if it is not all."""
        found = self.recording.readings.get(source)
        if found is None and source.startswith(_OF_PARTITIONS):
            return self.recording.readings.get(_OF_PARTITIONS.strip()), source.removeprefix(_OF_PARTITIONS)
        return found, ""

    def _reading(self, source: str, place: int) -> Reading:
        found, part = self._found(source)
        if place < 0 and source == HEALTH.name:
            return Reading(source)  # an error of this source means that no broker answers
        if found is None:
            return Reading(source, error=OperationFailed("this view's data is not in the dashboard recording"))
        if place < 0:
            first = time_text(int(found.times[0] * 1000))
            problem = f"the dashboard recording has this view's data only from {first} on"
            return Reading(source, error=OperationFailed(problem))
        reading = found[place].reading
        if part and reading.value is not None:
            value = reading.value
            items = [item for item in value.items if _is_of(item, part)]
            reading = reading._replace(source=source, value=ReadItems(items, value.errors, value.facts))
        return reading


def _is_of(partition: Item, part: str) -> bool:
    """Whether a partition is one of the topic, or of the broker, that a view of partitions is about."""
    broker = part.removeprefix("broker=")
    return partition["topic"] == part if broker == part else broker in map(str, partition["replicas"])


def _no_cluster() -> AbstractContextManager[Session]:
    raise AssertionError("a recording has no cluster")


def _findings(readings: Iterable[RecordedReading] | None) -> list[RecordedFinding]:
    """When each cause that needs attention appeared; in recordings without causes, each finding."""
    found: list[RecordedFinding] = []
    before: Mapping[str, str] = {}
    for at_s, reading in readings or ():
        serious = _serious(reading)
        found += [RecordedFinding(at_s, text) for name, text in serious.items() if name not in before]
        before = serious
    return found


def _serious(health: Reading) -> Mapping[str, str]:
    if health.error is not None or health.value is None:
        return {"": "critical: no broker answers"}
    causes = health.value.facts.get("causes")
    texts = [(row, f"{row['subject']}: {row['sentence']}") for row in health.value.items] if causes is None else []
    texts += [(cause, cause["title"]) for cause in causes or ()]
    return {row["name"]: f"{row['severity']}: {text}" for row, text in texts if row["severity"] != "info"}
