"""Adds the lag to the tables of `group list` and `group describe`.

The lag comes from one sample, within a part of the time limit. A lag that cannot be read causes a warning, and does not
change the exit code.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final

from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.contexts.session import Session
from logctl.admin.groups.expiry_listing import expiry_clauses
from logctl.admin.groups.groups import FoundGroups, GroupSelection, UnknownGroup
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.admin.groups.listing import group_headline, member_columns
from logctl.admin.groups.whole_topics import with_whole_topics
from logctl.admin.lag.listing import HIDDEN_TOPICS_NOTE, LAG, TOTAL_LAG_COLUMN, group_item, lag_clauses, verdict_text
from logctl.admin.listings.columns import DETAIL, Column, count
from logctl.admin.listings.listing import Nested, View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.wording import counted
from logctl.client.admin.cluster import denied_topics
from logctl.client.deadline import Deadline, now_ms
from logctl.client.reading import one_reading
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.collector import collector_paused
from logctl.common.errors import LogctlError

_TIMEOUT_SHARE: Final = 1 / 3
_TOPICS_NAMED: Final = 2


def list_with_lag(session: Session, selection: GroupSelection, view: View) -> View:
    """Return the view of `group list` with each group's number of members, total lag and topics."""

    def sample(deadline: Deadline) -> FoundGroups:
        measured = lag_of_groups(session.cluster, selection, deadline, times=AgePrecision.NONE, without_markers=True)
        return with_whole_topics(session.cluster, measured, deadline)

    lags, warnings = _read_lags(session, view, sample)
    topics = Column("TOPICS", _topics_text, spare=DETAIL)
    return view._replace(
        items=[{**group, **_totals(lags.get(group["name"]))} for group in view.items],
        columns=(*view.columns, count("MEMBERS", "member_count"), TOTAL_LAG_COLUMN, topics),
        footnotes=warnings,
    )


def _totals(lag: GroupLag | None) -> dict[str, Any]:
    if lag is None:
        return {"member_count": None, "total_lag": None, "topics": []}
    return {
        "member_count": len(lag.group.members),
        "total_lag": lag.total,
        "total_lag_is_minimum": any(entry.is_unmeasured for entry in lag.partitions),
        "topics": sorted({entry.topic for entry in lag.partitions}),
    }


def _topics_text(group: Mapping[str, Any]) -> str | None:
    topics = group["topics"]
    return counted(len(topics), "topic") if len(topics) > _TOPICS_NAMED else ",".join(topics) or None


def descriptions_with_lag(
    session: Session, selection: GroupSelection, view: View, batch_jobs: Callable[[Cluster, int], Collection[str]]
) -> View:
    """Return the view of `group describe` with the verdict and the table of `group lag` before each group's members."""
    from logctl.admin.journal.team_topics import discover_ahead
    from logctl.admin.lag.monitor import LagMonitor

    monitor = LagMonitor(selection)

    def sample(deadline: Deadline) -> FoundGroups:
        discover_ahead(session.cluster, deadline)
        measured = monitor.look(session.cluster, deadline)
        monitor.batch_jobs = batch_jobs(session.cluster, now_ms())
        return measured

    def with_lag(group: Mapping[str, Any]) -> dict[str, Any]:
        if (lag := lags.get(group["name"])) is None:
            return {"partitions": [], **group}
        return {**group_item(monitor.judge(lag), now_ms(), summary=False), **group}

    lags, warnings = _read_lags(session, view, sample)
    assert LAG.nested is not None
    nested = Nested(
        "partitions",
        "GROUP",
        _headline,
        plain_columns=LAG.nested.plain_columns,
        second_table=lambda group: (member_columns(group), group["members"]),
    )
    columns = [column for column in LAG.columns if not column.wide]
    return view._replace(items=map(with_lag, view.items), columns=columns, nested=nested, footnotes=warnings)


def _headline(group: Mapping[str, Any]) -> str:
    clauses = [*(lag_clauses(group) if group["partitions"] else ()), *expiry_clauses(group)]
    lines = [", ".join(clauses)] if clauses else []
    if "diagnosis" in group and not (group["diagnosis"] == "not-ready" and group["statuses"]):
        is_undecided = group["diagnosis"] is None and group["total_lag"]
        lines.append(verdict_text(group) + (f"; {Command('group lag')} takes more samples" if is_undecided else ""))
    return group_headline(group) + "".join(f"{neutral(line)}\n" for line in lines)


def _read_lags(
    session: Session, view: View, sample: Callable[[Deadline], FoundGroups]
) -> tuple[dict[str, GroupLag], list[str]]:
    """Return the lags by group, and notes on hidden topics and on failures that the view does not report itself."""
    if not view.items:
        return {}, []
    try:
        with collector_paused(), one_reading(session.cluster):
            deadline = session.deadline.at_most(session.timeout_s * _TIMEOUT_SHARE)
            hides_topics = denied_topics(session.cluster, [PROBE], deadline)
            groups, failures, _ = sample(deadline)
    except LogctlError as error:
        return {}, [f"warning: the lag could not be read: {error.message}"]
    new = [error for name, error in failures.items() if name not in view.errors and not isinstance(error, UnknownGroup)]
    more = f" (and {counted(len(new) - 1, 'more error')}, which {Command('group lag')} lists)" if new[1:] else ""
    warnings = [f"warning: the lag is partly unknown: {new[0].message}{more}"] if new else []
    if hides_topics:
        warnings.append(HIDDEN_TOPICS_NOTE)
    return {lag.group.name: lag for lag in groups}, warnings
