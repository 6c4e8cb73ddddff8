"""logctl group lag: how far behind groups are, how fast they are, and whether they keep up."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.groups.lag_listing import LAG, SUMMARY, LaggingGroup, items_of
from logctl.admin.listings.listing import View
from logctl.cli.group.alerts import FailOnVerdict, LagLimit, TimeLagLimit, alerts, worst_first
from logctl.cli.group.arguments import AllGroups, Kinds, Named, Patterns, States, selection
from logctl.cli.shell import output
from logctl.cli.shell.command import monitoring

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.groups import FoundGroups
    from logctl.admin.groups.lag_monitor import LagMonitor
    from logctl.cli.group.alerts import Alerts
    from logctl.cli.shell.command import Look


Summary = Annotated[
    bool, typer.Option("--summary", help="Show one row per group instead of per partition, the worst group first.")
]
Times = Annotated[
    bool | None,
    typer.Option(
        "--time/--no-time",
        help="Show time lag by reading each partition's oldest unread record. Default: on if few partitions lag.",
    ),
]
Span = Annotated[
    str | None,
    typer.Option(
        "--for", metavar="DURATION", help="Sample the lag for this long, at least 12 times, before the verdict."
    ),
]
Patience = Annotated[
    str,
    typer.Option(
        "--patience", metavar="DURATION", help="How long a group may go without a commit before it counts as stalled."
    ),
]


@monitoring(LAG)
def lag_command(
    session: Session,
    groups: Patterns = None,
    named: Named = None,
    all_groups: AllGroups = False,
    state: States = None,
    kind: Kinds = None,
    summary: Summary = False,
    lag: LagLimit = None,
    time_lag: TimeLagLimit = None,
    fail_on: FailOnVerdict = None,
    time: Times = None,
    window: Span = None,
    patience: Patience = "30s",
) -> Look:
    """Show how many records groups have not read, how old these are, and whether the groups keep up.

    Lag is measured to the last stable offset, so a group that has read everything shows 0 on transactional topics too.
    Records behind an open transaction are counted separately, since a read_uncommitted consumer still has to read them.
    A partition without a commit shows '-' and is left out of the total. One sample shows whether everything is read and
    whether a member reads; rates, the time to catch up and the other verdicts need several samples: --for or --watch.
    Replaces kafka-consumer-groups --describe.

    With --fail-on the exit code is 0 when no group has that verdict or a worse one, 1 when a group does, 4 when part of
    the cluster did not answer, and 7 when no broker answered.

    \b
    Examples, the second for an alert:
      logctl group lag billing --for 30s
      logctl group lag --summary --lag '>1000' --time-lag '>5m' --fail-on stopped
    """
    from logctl.admin.groups.lag_monitor import LagMonitor
    from logctl.durations import parse_duration_s

    limits = alerts(lag, time_lag, fail_on)
    monitor = LagMonitor(selection(groups, named, state, kind), parse_duration_s(patience))
    span_s = None if window is None else parse_duration_s(window)

    def look(now: Session) -> View:
        if span_s is not None and monitor.looks == 0:
            found = _look_for(now, monitor, span_s, time)
        else:
            with _no_collector():
                found = monitor.look(now.cluster, now.deadline, time)
        return _view(found, monitor, limits, summary, now.watched)

    return look


def _view(found: FoundGroups, monitor: LagMonitor, limits: Alerts, summary: bool, watched: bool) -> View:
    items: Iterable[LaggingGroup] = items_of(found, monitor, _now_ms(), summary)
    code = 0
    if summary or limits.wanted or watched:
        items = sorted(filter(limits.holds, items), key=worst_first)
        code = limits.code(items)
    view = LAG.view(items, found.failures, cluster_id=found.cluster_id)._replace(code=code)
    return view._replace(columns=SUMMARY, nested=None) if summary else view


@contextmanager
def _no_collector() -> Iterator[None]:
    """A hundred thousand rows are made in one go, and none of them is garbage: looking for it would take a third of the
    time."""
    import gc

    gc.disable()
    try:
        yield
    finally:
        gc.enable()


def _now_ms() -> int:
    import time

    return int(time.time() * 1000)


_LOOKS = 12
_AT_MOST_EVERY_S = 0.5


def _look_for(session: Session, monitor: LagMonitor, span_s: float, times: bool | None) -> FoundGroups:
    """A dozen looks over `span_s`, fewer where they would come too fast; the answer is the last of them."""
    import time

    progress = output.Progress()
    looks = max(2, min(_LOOKS, int(span_s / _AT_MOST_EVERY_S)) + 1)
    began_s = time.monotonic()
    try:
        for number in range(looks - 1):
            monitor.look(session.cluster, session.renewed().deadline, False)
            left_s = span_s - (time.monotonic() - began_s)
            if progress.due():
                progress.show_line(f"sampling the lag for {left_s:.0f} s more")
            time.sleep(max(0.0, began_s + span_s * (number + 1) / (looks - 1) - time.monotonic()))
    finally:
        progress.clear()
    return monitor.look(session.cluster, session.renewed().deadline, times)


