"""The progress of a whole plan, from the events of its steps."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from logctl.admin.changes.events import Event, PlanBegun, Progressed, StepStarted, Waiting
from logctl.admin.changes.outcomes import progress_text

if TYPE_CHECKING:
    from logctl.client.positions import TopicPartition


class JobProgress:
    """`copied_bytes`: by partition, for a plan that moves replicas. A wave reports only its own partitions; the
    earlier and later waves are added here, as `logctl reassign status` does. So are the partitions of
    `arrived_bytes`, which were moved before the plan was resumed."""

    def __init__(
        self,
        copied_bytes: Mapping[TopicPartition, int] | None = None,
        arrived_bytes: Mapping[TopicPartition, int] | None = None,
    ) -> None:
        self.text = ""
        self.share: float | None = None
        self.left_ms: int | None = None
        self.is_stuck = False
        self.copied: Mapping[TopicPartition, float] = dict.fromkeys(arrived_bytes or (), 1.0)
        """The copied share of each partition that has begun. It is replaced as a whole: another thread draws it."""
        self._later = dict(copied_bytes or {})
        self._moves_replicas = bool(copied_bytes or arrived_bytes)
        self._arrived = set(arrived_bytes or ())
        """Without those of the waves that have begun, which count them themselves."""
        self._arrived_bytes = sum((arrived_bytes or {}).values())
        self._arrived_in_wave = 0
        self._earlier: list[int] = []
        self._wave: list[int] = []
        self._step = 1, 1

    @property
    def waiting(self) -> int:
        """How many partitions are in waves that have not begun."""
        return len(self._later)

    def note(self, event: Event | str) -> None:
        if isinstance(event, PlanBegun):
            self.text, self.share, self.left_ms = "", None, None
        elif isinstance(event, StepStarted):
            self._start(event)
        elif isinstance(event, Progressed):
            self._advance(event)
        elif isinstance(event, Waiting):
            self.text = f"{event.total - event.unseen} of {event.total} changes sent to the cluster have taken effect"

    def _start(self, event: StepStarted) -> None:
        self._earlier += self._wave
        self._wave, self._step, self.is_stuck = [], (event.number, event.total), False
        if self._moves_replicas and event.step.action == "replicas.move":
            places = event.step.arguments["partitions"]
            self._wave = [self._later.pop((topic, number), 0) for topic, number, _ in places]
            arrived = self._arrived.intersection((topic, number) for topic, number, _ in places)
            self._arrived, self._arrived_in_wave = self._arrived - arrived, len(arrived)
            self._advance(Progressed("partition", 0, len(places)))
            return
        self.text, self.left_ms = f"step {event.number} of {event.total}: {event.step.sentence}", None
        if not self._moves_replicas:
            self.share = (event.number - 1) / event.total

    def _advance(self, event: Progressed) -> None:
        if event.copied:
            self.copied = {**self.copied, **dict(event.copied)}
        if self._wave:
            earlier_bytes, later_bytes = sum(self._earlier) + self._arrived_bytes, sum(self._later.values())
            earlier = len(self._earlier) + len(self._arrived)
            # A partition that arrives before the first look at its size is in none of the wave's figures.
            unseen_bytes = max(0, sum(self._wave) - event.total_bytes)
            event = event._replace(
                done=earlier + max(event.done, self._arrived_in_wave),
                total=earlier + event.total + len(self._later),
                done_bytes=earlier_bytes
                + event.done_bytes
                + (unseen_bytes if event.done > self._arrived_in_wave else 0),
                total_bytes=earlier_bytes + event.total_bytes + unseen_bytes + later_bytes,
            )
        share = event.done_bytes / event.total_bytes if event.total_bytes else event.done / max(1, event.total)
        number, total = self._step
        self.share = share if self._wave else (number - 1 + share) / total
        self.text, self.is_stuck = progress_text(event), bool(event.stuck)
        self.left_ms = None if event.left_s is None else round(event.left_s * 1000)
