"""Decides what to announce. `advance` is a pure state machine over the rounds of a watch.

    waiting   the cause was reported, but is new or muted
    open      the beginning was announced; only a worse state, or a further record to skip, is announced again
    ended     the end was announced; the problem is remembered for a while, to recognise flapping

A problem ends once its cause has stayed away for a calm period in which every round showed signs of an end
(`endings.py`). Events wait in an outbox until they are delivered, and a problem's later event replaces its earlier
event there.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, Literal, NamedTuple

from logctl.admin.health.causes.incidents import OUT_OF_SYNC
from logctl.admin.health.causes.model import Cause, is_unchecked, needs_attention

CONFIRMATION_MS: Final = 10_000
OUTAGE_MS: Final = 10 * 60_000
"""For this long after a broker's failure or return, a new warning may be a passing effect of the outage."""
FLAPPING_MS: Final = 60 * 60_000
"""A problem that returns within this time is flapping, and must then stay away for this long."""
WARM_UP_MS: Final = 3 * 60_000
"""A new process needs this long to find a forecast, a stuck move or a slow group again."""
_CALM_ROUNDS: Final = 4
_LONG_INTERVAL_MS: Final = 60_000
_UNDELIVERED_END_MS: Final = 7 * 86_400_000
_STANDING_KINDS: Final = ("group-stalled", "group-stopped", "group-window-full")
_LOSING: Final = "group-losing-records"
LAG_KINDS: Final = (*_STANDING_KINDS, "group-falling-behind", _LOSING)
"""The causes of a group's lag. Together they are one problem of that group."""
_NEW_STALLS: Final = 2
"""A group that pauses by design stalls at another offset each time. After this many returns, that is flapping too."""
_LOSS_PAUSE_MS: Final = 2 * 60_000
_KEPT_SKIPS: Final = 50

Transition = Literal["began", "returned", "worsened", "identified", "ended"]


class Problem(NamedTuple):
    """`cause` and `gaps`: of the last round that reported the cause. `gone_ms`: the start of the calm period.
    `was_critical`, `was_standing`, `was_losing` and `extent`: the worst that was announced.
    `is_restored`: only an earlier process saw the cause. `record`: of the last announced stall.
    `skips`: the records whose skip was announced. `new_stalls`: the returns that counted as new problems.
    `title`: as last announced. The end repeats that title, because a repair can change the cause's own title.
    `reported_ms`: the minute of the last round that reported the cause; 0 in the state of an earlier release.
    `paused_ms`: since when an announced loss of records, or risk of a loss, has not been reported."""

    cause: Cause
    seen_ms: int
    gaps: Sequence[str] = ()
    announced_ms: int | None = None
    gone_ms: int | None = None
    ended_ms: int | None = None
    was_critical: bool = False
    extent: int = 0
    is_flapping: bool = False
    is_restored: bool = False
    title: str = ""
    was_standing: bool = False
    record: str = ""
    skips: Sequence[str] = ()
    new_stalls: int = 0
    was_losing: bool = False
    reported_ms: int = 0
    paused_ms: int | None = None

    @property
    def is_open(self) -> bool:
        return self.announced_ms is not None and self.ended_ms is None


class ProblemEvent(NamedTuple):
    """`announced_ms`: when the problem was opened. A pager has one alert for the problems that were opened together."""

    transition: Transition
    cause: Cause
    at_ms: int
    announced_ms: int


class WatchState(NamedTuple):
    problems: Sequence[Problem] = ()
    outbox: Sequence[ProblemEvent] = ()


class WatchRound(NamedTuple):
    """`has_recovered` judges a problem whose cause is not reported, and returns None if the round gives no sign of an
    end. `gaps`: the names of what the round could not read."""

    now_ms: int
    interval_ms: int
    causes: Sequence[Cause]
    has_recovered: Callable[[Problem], bool | None]
    gaps: Sequence[str] = ()


def problem_key(cause: Cause) -> str:
    """Return the key of a cause's problem. A group in a crash loop is stalled, stopped and behind in turn."""
    return f"lag of {cause['subject']}" if cause["kind"] in LAG_KINDS else cause["name"]


def stalled_record(cause: Cause) -> str:
    """Return the position of the record at which a group is stalled, or an empty string."""
    records = (remedy["record"] for remedy in cause["remedies"] if cause["kind"] == "group-stalled")
    return next(("{topic}:{partition}@{offset}".format_map(record) for record in records if record), "")


def offers_skip(cause: Cause) -> bool:
    return cause["kind"] == "group-stalled" and any(remedy["change"] == "group reset" for remedy in cause["remedies"])


def advance(state: WatchState, health: WatchRound) -> WatchState:
    """Return the state after one more round, with that round's events in the outbox."""
    reported: dict[str, list[Cause]] = {}
    for cause in health.causes:
        if cause["severity"] != "info":
            reported.setdefault(problem_key(cause), []).append(cause)
    known, twins = _by_key(state.problems)
    present = [_reported(known.pop(key, None), causes, health) for key, causes in reported.items()]
    absent = [_absent(problem, health) for problem in known.values()]
    for twin in twins:
        is_reported = problem_key(twin.cause) in reported
        absent.append((twin._replace(gone_ms=None), None) if is_reported else _absent(twin, health))
    outages = [
        problem
        for problem in (*present, *(problem for problem, _ in absent))
        if problem.cause["kind"] == "broker-down" and problem.ended_ms is None
    ]
    steps = [*(_announced(problem, outages, health) for problem in present), *absent]
    events = [
        ProblemEvent(transition, problem.cause, health.now_ms, problem.announced_ms)
        for problem, transition in steps
        if transition and problem.announced_ms is not None
    ]
    outbox = {(problem_key(event.cause), event.announced_ms): event for event in (*state.outbox, *events)}
    oldest_ms = health.now_ms - _UNDELIVERED_END_MS
    return WatchState(
        [problem for problem, _ in steps if _is_remembered(problem, health.now_ms)],
        [event for event in outbox.values() if event.transition != "ended" or event.at_ms > oldest_ms],
    )


def after_delivery(state: WatchState, events: Sequence[ProblemEvent]) -> WatchState:
    """Return the state without these events. An event that has replaced one of them meanwhile stays."""
    return state._replace(outbox=[event for event in state.outbox if event not in events])


def after_restart(state: WatchState) -> WatchState:
    """Return the state for a new process. The time without a watch counts towards no calm period."""
    problems = [problem._replace(gone_ms=None, is_restored=True) for problem in state.problems]
    return state._replace(problems=problems)


def _by_key(problems: Sequence[Problem]) -> tuple[dict[str, Problem], list[Problem]]:
    """Return the problem of each key, and the further open problems of those keys. Release 0.7.0 announced a group's
    lag and its loss of records apart, and each of those alerts needs its own end."""
    known: dict[str, Problem] = {}
    for problem in sorted(problems, key=lambda problem: not problem.is_open):
        known.setdefault(problem_key(problem.cause), problem)
    return known, [one for one in problems if one.is_open and one is not known[problem_key(one.cause)]]


def _leading_cause(problem: Problem | None, causes: Sequence[Cause]) -> Cause:
    """Return the cause that stands for a problem: the worst cause that is news, or else the worst cause."""

    def rank(cause: Cause) -> tuple[bool, ...]:
        is_news = False
        if problem is not None and problem.is_open:
            is_news = _follow_up(problem, _as_announced(problem._replace(cause=cause))) is not None
        return (
            needs_attention(cause),
            not is_unchecked(cause),
            is_news,
            cause["severity"] == "critical",
            cause["kind"] == _LOSING,
        )

    return max(causes, key=rank)


def _reported(problem: Problem | None, causes: Sequence[Cause], health: WatchRound) -> Problem:
    cause = _leading_cause(problem, causes)
    minute_ms = health.now_ms - health.now_ms % 60_000  # the state is written whenever it changes
    new = Problem(cause, health.now_ms, health.gaps, reported_ms=minute_ms)
    if problem is None or not _is_remembered(problem, health.now_ms):
        return new
    if problem.ended_ms is not None:
        return new._replace(is_flapping=True, record=problem.record, new_stalls=problem.new_stalls)
    problem = problem._replace(cause=cause, gaps=health.gaps, gone_ms=None, is_restored=False, reported_ms=minute_ms)
    return _with_paused_loss(problem, causes, health.now_ms)


def _with_paused_loss(problem: Problem, causes: Sequence[Cause], now_ms: int) -> Problem:
    """Return the problem without an announced loss or risk of a loss that has paused, so that its return is news."""
    is_critical = any(cause["severity"] == "critical" for cause in causes)
    is_losing = any(cause["kind"] == _LOSING for cause in causes)
    has_eased = problem.was_losing and (not is_losing or (problem.was_critical and not is_critical))
    if not has_eased:
        return problem._replace(paused_ms=None)
    paused_ms = problem.paused_ms or now_ms
    if now_ms - paused_ms < _LOSS_PAUSE_MS:
        return problem._replace(paused_ms=paused_ms)
    return problem._replace(was_critical=is_critical, was_losing=is_losing, paused_ms=None)


def _announced(problem: Problem, outages: Sequence[Problem], health: WatchRound) -> tuple[Problem, Transition | None]:
    if not needs_attention(problem.cause):
        return problem, None
    announced = _as_announced(problem)
    if problem.is_open:
        transition = _follow_up(problem, announced)
        return announced if transition else problem, transition
    is_confirmed = health.now_ms - problem.seen_ms >= CONFIRMATION_MS or health.interval_ms > _LONG_INTERVAL_MS
    if not is_confirmed or any(_may_follow_from(outage, problem, health.now_ms) for outage in outages):
        return problem, None
    return announced._replace(announced_ms=health.now_ms), "returned" if announced.is_flapping else "began"


def _as_announced(problem: Problem) -> Problem:
    """Return the problem as it is after a message about its present cause."""
    cause, record = problem.cause, stalled_record(problem.cause)
    has_new_skip = offers_skip(cause) and record not in problem.skips
    if (
        problem.is_flapping
        and record not in ("", problem.record)
        and (has_new_skip or problem.new_stalls < _NEW_STALLS)
    ):
        problem = problem._replace(is_flapping=False, new_stalls=problem.new_stalls + 1)
    return problem._replace(
        title=cause["title"],
        was_critical=problem.was_critical or cause["severity"] == "critical",
        was_standing=problem.was_standing or cause["kind"] in _STANDING_KINDS,
        was_losing=problem.was_losing or cause["kind"] == _LOSING,
        extent=max(problem.extent, cause["extent"]),
        record=record or problem.record,
        skips=[*problem.skips, record][-_KEPT_SKIPS:] if has_new_skip else problem.skips,
    )


def _follow_up(before: Problem, after: Problem) -> Transition | None:
    """Return the transition of an open problem. A new stall takes over the pager's alert of a flapping problem."""
    if before.is_flapping and not after.is_flapping:
        return "began"
    factor = 1 if after.cause["kind"] == "disk-filling" else 2  # a volume's extent already counts in steps of 5%
    has_spread = after.extent > before.extent and after.extent >= factor * before.extent
    is_worse = after.was_critical != before.was_critical or after.was_standing != before.was_standing
    if has_spread or is_worse or after.was_losing != before.was_losing:
        return "worsened"
    return "identified" if after.skips != before.skips else None


def _may_follow_from(outage: Problem, problem: Problem, now_ms: int) -> bool:
    cause = problem.cause
    if cause["severity"] == "critical" or cause["kind"] == "broker-down" or problem.seen_ms <= outage.seen_ms:
        return False
    if cause["name"] == OUT_OF_SYNC and outage.is_open and outage.gone_ms is not None:
        return True  # the outage stays open until its broker has caught up
    return now_ms - min(problem.seen_ms, outage.gone_ms or outage.seen_ms) < OUTAGE_MS


def _absent(problem: Problem, health: WatchRound) -> tuple[Problem, Transition | None]:
    if problem.ended_ms is not None:
        return problem, None
    gone_ms = health.now_ms if problem.gone_ms is None else problem.gone_ms
    gone = problem._replace(gone_ms=gone_ms)
    has_recovered = health.has_recovered(gone) if problem.is_open else True
    if has_recovered is None:
        return problem._replace(gone_ms=None), None
    if has_recovered and health.now_ms - gone_ms >= _calm_ms(problem, health.interval_ms):
        return gone._replace(cause={**problem.cause, "title": problem.title}, ended_ms=health.now_ms), "ended"
    return gone, None


def _calm_ms(problem: Problem, interval_ms: int) -> int:
    if problem.is_flapping and problem.is_open:
        return FLAPPING_MS
    needs_samples = problem.is_restored and problem.cause["kind"] != "broker-down"
    return max(_CALM_ROUNDS * min(interval_ms, _LONG_INTERVAL_MS), WARM_UP_MS if needs_samples else 0)


def _is_remembered(problem: Problem, now_ms: int) -> bool:
    if problem.ended_ms is None:
        return True
    return (problem.announced_ms is not None or problem.is_flapping) and now_ms - problem.ended_ms < FLAPPING_MS
