"""The progress of jobs, from their events."""

from __future__ import annotations

from logctl.admin.changes.events import Progressed, StepStarted
from logctl.admin.changes.operation import Step
from logctl.tui.control.checklist import Checklist, ChecklistStep, StepState
from logctl.tui.control.job_progress import JobProgress

MIB = 1 << 20


def wave(number: int, *partitions: int) -> StepStarted:
    return StepStarted(
        Step("replicas.move", "move", {"partitions": [["a", one, [2]] for one in partitions]}), number, 3
    )


def test_the_progress_of_a_move_covers_all_its_waves():
    progress = JobProgress({("a", number): MIB for number in range(8)})
    for event in (wave(1, 0, 1, 2), wave(2, 3, 4, 5), Progressed("partition", 1, 3, MIB, 3 * MIB, 13.0)):
        progress.note(event)
    assert progress.text == "4 of 8 partitions done, 4.0 MiB of 8.0 MiB, about 13 s left"
    assert (progress.share, progress.left_ms) == (0.5, 13_000)


def test_a_resumed_move_counts_the_partitions_that_arrived_earlier():
    progress = JobProgress({("a", number): MIB for number in range(3, 8)}, {("a", number): MIB for number in range(3)})
    progress.note(wave(1, 2, 3, 4))
    assert progress.text == "3 of 8 partitions done, 3.0 MiB of 8.0 MiB"
    progress.note(Progressed("partition", 1, 3, MIB, 2 * MIB))
    assert progress.text == "3 of 8 partitions done, 4.0 MiB of 8.0 MiB"


def test_other_plans_advance_by_their_steps():
    progress = JobProgress()
    progress.note(StepStarted(Step("restart.node", "restart node 2", {}), 2, 4))
    assert (progress.share, progress.text) == (0.25, "step 2 of 4: restart node 2")


def test_the_steps_of_a_loop_that_was_not_planned_take_its_place():
    checklist = Checklist(ChecklistStep(key, key) for key in "123")
    for key in ("1", "2.a.1", "2.b.1"):
        checklist.put(ChecklistStep(key, key, StepState.DONE))
    assert [step.key for step in checklist.steps] == ["1", "2.a.1", "2.b.1", "3"]
    assert (checklist.position, checklist.share(None)) == ("3 of 4 steps", 0.75)
