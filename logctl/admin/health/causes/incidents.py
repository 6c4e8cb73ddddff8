"""Incidents: causes with a memory. `advance` is a pure state machine over the rounds of the health checks.

    active       the cause is reported
    recovering   the cause is gone, and its effects are measured until they are gone too
    resolved     final; a cause that returns later is a new incident

A cause that was never more than information is a note. A note ends without being resolved.

The remedies of an incident are its steps: first those that no longer apply, then the offered steps, the best first.
A step that no longer applies is remembered, because a change may still be carrying it out.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from itertools import count
from typing import Final, Literal, NamedTuple

from logctl.admin.health.causes.made_changes import MadeChange, carries_out, targets_of
from logctl.admin.health.causes.model import Cause, Remedy, undone_plan
from logctl.admin.health.causes.producer_quota import without_quota_removal

IncidentState = Literal["active", "recovering", "resolved"]
ACTIVE: Final = "active"
RECOVERING: Final = "recovering"
RESOLVED: Final = "resolved"
RESOLVED_KEPT_MS: Final = 30 * 60_000
RESOLVED_MAX: Final = 10
OUT_OF_SYNC: Final = "other cluster replication"
_NOTE_KEPT_MS: Final = 20_000


class RemedyStep(NamedTuple):
    """`is_offered`: the remedy applies now. `done_by`: the change that carried the remedy out."""

    remedy: Remedy
    is_offered: bool = True
    done_by: MadeChange | None = None


class MeasuredRecovery(NamedTuple):
    """The measured effects of a cause that is gone. `remaining`: a count that falls to 0, for the time left.
    `needs_steps`: the open steps are still needed."""

    is_complete: bool
    progress: str = ""
    remaining: int | None = None
    needs_steps: bool = False


class Incident(NamedTuple):
    """`cause`: as last reported. `seen_ms`: the first round with the cause; `gone_ms`: the first round without it.
    `first_remaining`: of the first measured recovery. `is_unchecked`: the last round could not tell."""

    name: str
    cause: Cause
    seen_ms: int
    state: IncidentState = ACTIVE
    is_note: bool = True
    steps: tuple[RemedyStep, ...] = ()
    gone_ms: int | None = None
    ended_ms: int | None = None
    progress: str = ""
    first_remaining: int | None = None
    left_ms: int | None = None
    is_unchecked: bool = False


class HealthRound(NamedTuple):
    """`measure`: the recovery of an incident whose cause is not reported; None if this round cannot tell."""

    now_ms: int
    causes: Sequence[Cause]
    measure: Callable[[Incident], MeasuredRecovery | None]
    changes: Sequence[MadeChange] = ()


def advance(incidents: Sequence[Incident], health: HealthRound) -> list[Incident]:
    """Return the incidents after one more round: active, recovering, notes, and then the resolved, the newest first."""
    ongoing = {identity(incident.cause): incident for incident in incidents if incident.state != RESOLVED}
    reported = {identity(cause): cause for cause in reversed(health.causes)}
    absent = [_absent(_ticked(incident, health), health) for key, incident in ongoing.items() if key not in reported]
    is_disk_at_risk = any(cause["kind"] == "disk-filling" for cause in health.causes) or any(
        incident.cause["kind"] == "disk-filling" and incident.state != RESOLVED for incident in absent
    )
    present = []
    for cause in without_quota_removal(health.causes) if is_disk_at_risk else health.causes:
        if reported.pop(key := identity(cause), None) is not None:
            incident = ongoing.get(key) or Incident(_new_name(key, incidents), cause, health.now_ms)
            present.append(_ticked(_reported(incident, cause), health))
    following = [*present, *absent, *(incident for incident in incidents if incident.state == RESOLVED)]
    kept = sorted((incident for incident in following if _is_kept(incident, health.now_ms)), key=_rank)
    return kept[: sum(incident.state != RESOLVED for incident in kept) + RESOLVED_MAX]


def identity(cause: Cause) -> str:
    """Return the key of a cause's incident. A stalled group whose consumers exit is still the same incident."""
    is_standing = cause["kind"] in ("group-stalled", "group-stopped") and cause["subject"] != "cluster"
    return f"group-standing {cause['subject']}" if is_standing else cause["name"]


def _new_name(key: str, incidents: Sequence[Incident]) -> str:
    names = {incident.name for incident in incidents}
    return next(name for number in count(1) if (name := f"{key} #{number}") not in names)


def _reported(incident: Incident, cause: Cause) -> Incident:
    offered = {meaning(remedy): remedy for remedy in cause["remedies"]}
    known = {meaning(step.remedy): step for step in incident.steps}
    steps = [step._replace(is_offered=False) for key, step in known.items() if key not in offered]
    steps += (RemedyStep(remedy, True, known[key].done_by if key in known else None) for key, remedy in offered.items())
    if cause["since_ms"] is not None:  # a cause that returns has a new time
        cause = {**cause, "since_ms": min(cause["since_ms"], incident.cause["since_ms"] or incident.seen_ms)}
    is_note = incident.is_note and cause["severity"] == "info"
    return Incident(incident.name, cause, incident.seen_ms, ACTIVE, is_note, tuple(steps))


def _absent(incident: Incident, health: HealthRound) -> Incident:
    gone = incident._replace(gone_ms=health.now_ms if incident.gone_ms is None else incident.gone_ms)
    recovery = MeasuredRecovery(False) if incident.is_note else health.measure(gone)
    needs_steps = recovery is not None and recovery.needs_steps and not recovery.is_complete
    steps = tuple(step._replace(is_offered=step.is_offered and needs_steps and not step.done_by) for step in gone.steps)
    if recovery is None:
        return incident._replace(steps=steps, is_unchecked=True, left_ms=None)
    gone = gone._replace(steps=steps, is_unchecked=False, progress=recovery.progress, left_ms=None)
    if recovery.is_complete:
        return gone._replace(state=RESOLVED, ended_ms=health.now_ms)
    first = recovery.remaining if gone.first_remaining is None else gone.first_remaining
    if first and recovery.remaining and recovery.remaining < first and gone.gone_ms is not None:
        left_ms = (health.now_ms - gone.gone_ms) * recovery.remaining // (first - recovery.remaining)
        gone = gone._replace(left_ms=left_ms)
    return gone._replace(state=RECOVERING, first_remaining=first)


def meaning(remedy: Remedy) -> tuple[str, ...]:
    """Return what a remedy does and to which resources, without its figures. A limit by size and a limit by age
    differ in their first setting."""
    if remedy["change"] is None:
        return tuple(remedy["command"].split()[1:3])
    if plan_id := undone_plan(remedy):
        return remedy["change"], plan_id
    return remedy["change"], *list(remedy["arguments"].get("settings", ()))[:1], *targets_of(remedy)


def _ticked(incident: Incident, health: HealthRound) -> Incident:
    changes = [change for change in health.changes if change.at_ms >= incident.seen_ms]

    def ticked(step: RemedyStep) -> RemedyStep:
        matching = (change for change in reversed(changes) if carries_out(change, step.remedy, incident.cause["kind"]))
        return step._replace(done_by=next(matching, step.done_by))

    return incident._replace(steps=tuple(map(ticked, incident.steps))) if changes else incident


def _is_kept(incident: Incident, now_ms: int) -> bool:
    if incident.is_note:
        return incident.gone_ms is None or now_ms - incident.gone_ms < _NOTE_KEPT_MS
    return incident.ended_ms is None or now_ms - incident.ended_ms < RESOLVED_KEPT_MS


def _rank(incident: Incident) -> tuple[int, int]:
    if incident.state == ACTIVE:
        is_urgent = incident.cause["severity"] == "critical" or incident.cause["kind"] == "broker-down"
        return (2 if incident.cause["severity"] == "info" else 0), int(not is_urgent)
    return (3 if incident.is_note else 1 if incident.state == RECOVERING else 4), -(incident.ended_ms or 0)
