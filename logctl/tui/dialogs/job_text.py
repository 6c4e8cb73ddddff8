"""The text of a job: its status, and its preview, checklist or result."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.guard import GuardVerdict
from logctl.admin.changes.preview import Preview, step_parts
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.columns import Column
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import duration_text
from logctl.tui.control.checklist import Checklist, StepState
from logctl.tui.control.effects import MoveEffect
from logctl.tui.control.error_hints import hint_of
from logctl.tui.control.jobs import Job, JobState
from logctl.tui.widgets.columns import ACCENT, ALERT, GOOD, MUTED, STRONG, WARNING, aligned
from logctl.tui.widgets.styled import Line, Span, bar

_RISK_ROLES: Final = {Risk.SAFE: GOOD, Risk.DISRUPTIVE: WARNING, Risk.DESTRUCTIVE: ALERT}
_DIFF_ROLES: Final = {"+": GOOD, "-": ALERT, "~": WARNING}
_STEP_ROLES: Final = {
    StepState.PENDING: "",
    StepState.RUNNING: f"{ACCENT} {STRONG}",
    StepState.DONE: GOOD,
    StepState.SKIPPED: MUTED,
    StepState.FAILED: ALERT,
    StepState.TAKEN_BACK: WARNING,
}
_DIFF: Final = re.compile(r" {2,4}([-+~])")


def refusal_of(job: Job) -> str:
    """Why the guard does not let the job run; empty where it may."""
    if job.ruling is None or job.ruling.verdict is not GuardVerdict.REFUSE:
        return ""
    return job.cluster.refusal or job.ruling.sentence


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
    risk = job.plan.risk
    if job.checklist or (risk is Risk.SAFE and not job.can_be_undone):
        undo = ""
    elif job.can_be_undone:
        undo = ", and undo cannot restore the data it deletes" if risk is Risk.DESTRUCTIVE else ", can be undone"
    else:
        undo = ", cannot be undone"
    return [
        (f"planned change: {risk.name.lower()}{undo}", _RISK_ROLES[risk]),
        ("; nothing has been changed yet", MUTED),
    ]


def body_lines(job: Job, width: int) -> list[Line]:
    """Blocks with a blank line between them, the most urgent first."""
    is_done = job.state is JobState.DONE
    has_results = job.confirmed_s is not None and job.state.over
    shows_effect = job.effect is not None and (is_done or not job.state.over)
    results = [line for line in job.lines[:] if not _repeats_error(job, line)]
    blocks: list[Sequence[Line]] = [
        list(_error_lines(job)),
        [[(f"warning: {warning}", WARNING)] for warning in (job.plan.warnings if job.plan and not has_results else ())],
        job.effect.lines(width, is_done=is_done) if job.effect is not None and shows_effect else (),
        list(checklist_lines(job.checklist)) if job.checklist is not None else (),
        [[("✓ ", GOOD), (text, "")] if role == GOOD else [(text, role)] for text, role in results],
    ]
    if job.preview is not None and job.checklist is None and not has_results:
        blocks.append(list(preview_lines(job.preview, without_brokers=isinstance(job.effect, MoveEffect))))
    elif job.plan is not None:
        blocks.append([[(note, WARNING)] for note in job.plan.notes])
    return [line for block in blocks if block for line in ((), *block)][1:]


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
        risk = (f" [{step.risk.name.lower()}]" if is_risky else "", _RISK_ROLES[step.risk])
        yield [(f"{step.state.value} ", role), (step.title, "" if step.state is StepState.DONE else role), risk]
        yield from ([(f"    {sentence}", ALERT if role == ALERT else MUTED)] for sentence in step.sentences)


def _stored_summary_role(line: str, without_brokers: bool) -> str | None:
    """Return the colour of a line, or None to leave it out. Plan files store a reassignment's summary only as text."""
    if without_brokers and re.match(r"  broker \d+: replicas ", line):
        return None
    return WARNING if line.startswith("risk: ") else ""


def preview_lines(preview: Preview, *, without_brokers: bool = False) -> Iterator[Line]:
    """The preview of the shell in colours. `without_brokers`: a table shows the brokers before and after."""
    for index, line in enumerate(preview.lines):
        if (step := preview.steps.get(index)) and step.risk is not Risk.SAFE:
            sentence, mark = step_parts(step)
            yield [(sentence, ""), (mark, _RISK_ROLES[step.risk])]
        elif diff := _DIFF.match(line):
            yield [(line.replace(" -> ", " → "), _DIFF_ROLES[diff[1]])]
        elif (role := _stored_summary_role(line, without_brokers)) is not None:
            yield [(line, role)]
    for columns, rows in preview.tables:
        titles, *table = text_table(columns, rows).splitlines()
        yield [(titles, MUTED)]
        yield from ([(row, "")] for row in table)


def text_table(columns: Sequence[Column], rows: Sequence[Mapping[str, Any]]) -> str:
    """Columns side by side, each as wide as its longest cell."""
    cells = [[column.title for column in columns]]
    cells += [["-" if (cell := column.cell(row)) is None else neutral(str(cell)) for column in columns] for row in rows]
    widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
    return "".join(
        "  ".join(aligned(cell, width, column.number) for cell, width, column in zip(row, widths, columns, strict=True))
        + "\n"
        for row in cells
    )
