"""The steps of a playbook as a list that is ticked off while the playbook runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from enum import Enum
from typing import NamedTuple

from logctl.admin.changes.risk import Risk


class StepState(Enum):
    PENDING = "○"
    RUNNING = "▸"
    DONE = "✓"
    SKIPPED = "-"
    FAILED = "✗"
    TAKEN_BACK = "↩"


class ChecklistStep(NamedTuple):
    """`key`: '2', or '2.orders.1' inside a loop. `sentences`: what the step will do, or its result."""

    key: str
    title: str
    state: StepState = StepState.PENDING
    sentences: tuple[str, ...] = ()
    risk: Risk = Risk.SAFE


class Checklist:
    """The job's thread replaces `steps` as a whole, so the screen may read it at any time."""

    def __init__(self, steps: Iterable[ChecklistStep]) -> None:
        self.steps = tuple(steps)
        self._last = -1

    def put(self, step: ChecklistStep) -> None:
        """Replace the step with that key. A step of a loop that could not be planned replaces the loop's entry."""
        steps = [known for known in self.steps if not step.key.startswith(f"{known.key}.")]
        index = next((index for index, known in enumerate(steps) if known.key == step.key), None)
        if index is None:
            index = self._last + 1
            steps.insert(index, step)
        else:
            steps[index] = step
        self.steps, self._last = tuple(steps), index

    def drop_running(self) -> None:
        """The running step only prints text, and is no entry of the list."""
        kept = tuple(step for step in self.steps if step.state is not StepState.RUNNING)
        self._last -= len(self.steps) - len(kept)
        self.steps = kept

    def skip_pending(self) -> None:
        """The run has ended without reaching these steps: their loop had other items than in the preview."""
        pending = StepState.PENDING
        self.steps = tuple(
            step._replace(state=StepState.SKIPPED) if step.state is pending else step for step in self.steps
        )

    @property
    def _ended(self) -> int:
        return sum(step.state not in (StepState.PENDING, StepState.RUNNING) for step in self.steps)

    def share(self, of_running_step: float | None) -> float | None:
        steps = self.steps
        is_running = any(step.state is StepState.RUNNING for step in steps)
        return min(1.0, (self._ended + is_running * (of_running_step or 0.0)) / len(steps)) if steps else None

    @property
    def position(self) -> str:
        return f"{self._ended} of {len(self.steps)} steps" if self.steps else ""

    @property
    def result(self) -> str:
        done = sum(step.state is StepState.DONE for step in self.steps)
        return f"{done} of {len(self.steps)} steps done" if self.steps else "the playbook made no changes"


class ChecklistRun:
    """The base of a run with a checklist. `only_reads`: no step can change anything, so the job needs no confirmation.
    The job sets `approve` and `allow_harm`, which ask the operator."""

    checklist: Checklist
    only_reads: bool
    approve: Callable[[str], bool]
    allow_harm: Callable[[str], bool]
