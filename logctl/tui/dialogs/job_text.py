"""The text of a job: its status, and its preview, checklist or result."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.changes.guard import GuardVerdict
from logctl.admin.changes.preview import LineRole
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.units import duration_text
from logctl.tui.control.checklist import Checklist, StepState
from logctl.tui.control.error_hints import hint_of
from logctl.tui.control.jobs import Job, JobState
from logctl.tui.dialogs.preview_text import RISK_ROLES, detail_blocks, grid_lines, styled_lines
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, STRONG, WARNING
from logctl.tui.widgets.styled import Line, Span, bar

_GRID_ROWS: Final = 200
_STEP_ROLES: Final = {
    StepState.PENDING: "",
    StepState.RUNNING: f"{ACCENT} {STRONG}",
    StepState.DONE: GOOD,
    StepState.SKIPPED: MUTED,
    StepState.FAILED: ALERT,
    StepState.TAKEN_BACK: WARNING,
}
_FEW_MOVES: Final = 4


def refusal_of(job: Job) -> str:
    """Why the guard does not let the job run; empty where it may."""
    if job.decision is None or job.decision.verdict is not GuardVerdict.REFUSE:
        return ""
    if job.decision.broken_rules:
        return "the change breaks the rules of this context"
    return job.cluster.refusal or job.decision.sentence


def status_lines(job: Job, width: int) -> list[Line]:
    if job.state is JobState.RUNNING:
        role, percent = WARNING if job.progress.is_stuck else ACCENT, int((job.share or 0) * 100)
        return [[*bar(job.share or 0, max(1, width - 5), role), (f"{percent:>4}%", STRONG)], [(job.status, "")]]
    if job.state is JobState.READY:
        return [[(f"refused: {refusal}", ALERT)] if (refusal := refusal_of(job)) else _risk_line(job)]
    if job.state is JobState.PLANNING:
        return [[("reading the cluster…", MUTED)]]
    if job.state is JobState.DONE:
        if job.took_s is None:
            return [[("✓ nothing to do", GOOD)]]
        return [[(f"✓ done in {duration_text(job.took_s * 1000)}", f"{GOOD} {STRONG}")]]
    if job.state.over:
        return [[("✗ failed", ALERT) if job.state is JobState.FAILED else (job.status, WARNING)]]
    return [[(job.question, f"{WARNING} {STRONG}")]]


def _risk_line(job: Job) -> Line:
    assert job.plan is not None
    assert job.preview is not None
    verdict = job.plan.risk.name.lower() if job.checklist else job.preview.verdict
    kinds = job.decision.harm_kinds if job.decision else ()
    harm = [(f"; must be allowed: {', '.join(kinds)}", ALERT)] if kinds else []
    return [(f"planned change: {verdict}", RISK_ROLES[job.plan.risk]), *harm, ("; nothing has been changed yet", MUTED)]


def body_lines(job: Job, width: int, *, verbose: bool = False) -> list[Line]:
    """Blocks with a blank line between them, the most urgent first."""
    is_moving = job.state is JobState.RUNNING and bool(job.grid_moves)
    has_results = job.confirmed_s is not None and job.state.over
    shown = None if is_moving else job.verbose_preview if verbose else job.preview
    results = [line for line in job.lines[:] if not _repeats_error(job, line)]
    consequences = shown.consequences if shown and not has_results else []
    # The grid of a few partitions says more than the bars, and must stay on the first page.
    is_grid_first = job.checklist is None and len(job.grid_moves) <= _FEW_MOVES
    split = next((index for index, line in enumerate(consequences) if line.chart and is_grid_first), len(consequences))
    blocks: list[Sequence[Line]] = [
        list(_error_lines(job)),
        [[(sentence, ALERT)] for sentence in job.decision.broken_rules] if job.decision and refusal_of(job) else (),
        styled_lines(consequences[:split], width),
        _progress_grid(job, width) if is_moving else (),
        list(checklist_lines(job.checklist)) if job.checklist is not None else (),
        [[("✓ ", GOOD), (text, "")] if role == GOOD else [(text, role)] for text, role in results],
    ]
    if shown is not None and job.checklist is None and not has_results:
        steps, *tables, differences = detail_blocks(shown, width)
        bars = styled_lines(consequences[split:], width)[1:]  # without the empty line
        blocks += [*tables, bars, steps, differences] if job.grid_moves else [steps, *tables, differences]
    elif job.plan is not None:
        blocks.append([[(note, WARNING)] for note in job.plan.notes])
    return [line for block in blocks if block for line in ((), *block)][1:]


def _progress_grid(job: Job, width: int) -> list[Line]:
    """Return the plan's warnings, and the grid with the progress of each partition."""
    assert job.preview is not None
    warnings = (line for line in job.preview.consequences if line.role is LineRole.WARNING)
    return [
        *styled_lines(warnings, width),
        *grid_lines(job.grid_moves, width, _GRID_ROWS, job.progress.copied),
    ]


def _repeats_error(job: Job, result: Span) -> bool:
    """The result of a failed resource is 'RESOURCE: REASON'."""
    text, role = result
    if job.error is None:
        return False
    return text.endswith(job.error.message) or (
        role == ALERT and (text.partition(": ")[2] or text) in job.error.message
    )


def _error_lines(job: Job) -> Iterator[Line]:
    """The message of a cancellation is the job's status."""
    if job.error is None:
        return
    if job.state is JobState.FAILED:
        yield [(job.error.message, ALERT)]
    if hint := hint_of(job.error):
        yield [(hint, "")]


def checklist_lines(checklist: Checklist) -> Iterator[Line]:
    for step in checklist.steps:
        role = _STEP_ROLES[step.state]
        is_risky = step.state is StepState.PENDING and step.risk is not Risk.SAFE
        risk = (f" [{step.risk.name.lower()}]" if is_risky else "", RISK_ROLES[step.risk])
        yield [(f"{step.state.value} ", role), (step.title, "" if step.state is StepState.DONE else role), risk]
        yield from ([(f"    {sentence}", ALERT if role == ALERT else MUTED)] for sentence in step.sentences)
