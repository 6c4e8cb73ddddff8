"""The rounds of `group lag`: how long each samples, which groups it lists, and whether it fails."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress

from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import FoundGroups, GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag
from logctl.admin.groups.offset_expiry import ExpiryReader
from logctl.admin.journal.team_topics import discover_ahead
from logctl.admin.lag.alerts import Alerts, worst_first
from logctl.admin.lag.judge import LagLimits
from logctl.admin.lag.listing import HIDDEN_TOPICS_NOTE, LAG, SUMMARY, LaggingGroup, items_of
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.lag.sampling import BRIEF_S, sample_for, sample_until_judged
from logctl.admin.lag.slow_brokers import BrokerWait
from logctl.admin.lag.trend import TREND_S
from logctl.admin.listings.listing import View
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partitions import parse_places, select_places
from logctl.client.admin.cluster import denied_topics
from logctl.client.deadline import now_ms
from logctl.client.reading import one_reading, together
from logctl.client.routing import Cluster
from logctl.common.collector import collector_paused
from logctl.common.errors import LogctlError, OperationFailed, UsageError


def lag_poller(
    selection: GroupSelection,
    topics: tuple[str, ...],
    limits: Alerts,
    *,
    summary: bool,
    times: AgePrecision,
    span_s: float | None,
    patience_s: float | None,
    batch_jobs: Callable[[Cluster, int], Collection[str]],
) -> Callable[[Session], View]:
    """Return the function that reads a round. A short `span_s` or `patience_s` also shortens the time over which a lag
    must grow; a part of the span passes before the first commit and after the last."""
    trend_s = min(TREND_S, span_s / 2 if span_s else TREND_S, patience_s or TREND_S)
    places = parse_places(topics)
    monitor = LagMonitor(selection, LagLimits(patience_s, trend_s), topics=places or None)
    expiry_reader, broker_wait = ExpiryReader(), BrokerWait()
    hides_topics = False if topics else None

    def look(session: Session) -> View:
        nonlocal hides_topics
        monitor.is_watcher = session.watched
        if shows_expiry := session.shows_details or not summary:
            monitor.read_meanwhile = expiry_reader.read_ahead
        if session.watched:
            broker_wait.connect(session.cluster, session.deadline)
        if not monitor.looks:
            discover_ahead(session.cluster, session.deadline)
        if topics and not monitor.looks:
            _check_topics(session, places)
        if span_s is not None and not monitor.looks:
            hides_topics = _hides_topics(session, hides_topics)
            lags = sample_for(session, monitor, span_s, times)
        else:
            with collector_paused(), one_reading(session.cluster, unless=session.watched):
                lags, hides_topics = together(
                    session.cluster,
                    lambda: monitor.look(session.cluster, session.deadline, times),
                    lambda: _hides_topics(session, hides_topics),
                )
        monitor.batch_jobs = batch_jobs(session.cluster, now_ms())
        if not session.watched and (limits.needs_samples or patience_s is not None):
            lags = sample_until_judged(session, monitor, lags, limits, times)
        elif session.on_terminal and span_s is None and not lags.failures:
            lags = sample_until_judged(session, monitor, lags, limits, times, BRIEF_S)
        elif not session.watched and span_s is None:
            lags = monitor.settle(session.cluster, session.deadline, lags)
        judged = list(map(monitor.judge, lags.groups))
        if not session.watched and span_s is None and limits.fail_on is None and _lacks_verdict(judged):
            session.front_end.note("a slow consumer and a stalled consumer look alike so far: add --for 2m, or --watch")
        shown = idle_groups(judged) if shows_expiry else ()
        expiries = expiry_reader.read(session.cluster, shown, session.deadline.at_least(session.timeout_s))
        view = _lag_view(session, lags, items_of(judged, now_ms(), summary, expiries), limits, summary, hides_topics)
        return view._replace(empty=f"no listed group reads {' or '.join(topics)}") if topics else view

    return look


def _hides_topics(session: Session, known: bool | None) -> bool | None:
    """Return whether the user may describe only some topics, or None if no broker says. Asks only if not `known`."""
    if known is None:
        with suppress(LogctlError):
            return bool(denied_topics(session.cluster, [PROBE], session.deadline))
    return known


def idle_groups(groups: Iterable[JudgedGroup]) -> Iterator[GroupLag]:
    """Yield the groups without members, except those that are seen to commit without joining."""
    for lag, verdict, *_ in groups:
        if not lag.group.members and (verdict.word == "stopped" or not verdict.commit_rate):
            yield lag


def _lacks_verdict(groups: Iterable[JudgedGroup]) -> bool:
    return any(
        verdict.facts or (verdict.is_pending and lag.group.members and lag.total)
        for lag, _, verdicts, *_ in groups
        for verdict in verdicts
    )


def _lag_view(
    session: Session,
    lags: FoundGroups,
    items: Iterable[LaggingGroup],
    limits: Alerts,
    summary: bool,
    hides_topics: bool | None,
) -> View:
    has_failed = False
    if summary or limits.wanted or session.watched:
        groups = sorted(items, key=worst_first)
        items = list(filter(limits.holds, groups))
        has_failed = limits.fails(items)
        uncertain = list(filter(limits.is_uncertain, groups))
        errors = {} if has_failed else _missing_ages(uncertain, limits)
        lags.failures.update(errors)
        if not session.watched and (names := [group["name"] for group in uncertain if group["name"] not in errors]):
            count = counted(len(names), "group")
            session.front_end.warn(f"the filter leaves out {count} whose lag is partly unknown: {join_names(names)}")
    view = LAG.view(items, lags.failures, cluster_id=lags.cluster_id, topics_may_be_hidden=hides_topics)
    view = view._replace(
        outcome="failed" if has_failed else "ok", footnotes=[HIDDEN_TOPICS_NOTE] if hides_topics else []
    )
    return view._replace(columns=SUMMARY, nested=None) if summary else view


def _missing_ages(uncertain: Sequence[LaggingGroup], limits: Alerts) -> dict[str, LogctlError]:
    """Return an error for each group whose unknown time lag decides the result. A partition without a commit is no such
    error, because a healthy group has none in a quiet partition."""
    return {
        group["name"]: OperationFailed(
            f"the age of the oldest unread record of group {group['name']} is unknown",
            "the record was deleted, could not be read, or has no valid timestamp; filter with --lag instead",
        )
        for group in (uncertain if limits.time_lag else ())
        if group["total_lag"] and group["time_lag_ms"] is None and (limits.fail_on is None or limits.fails([group]))
    }


def _check_topics(session: Session, topics: Mapping[str, tuple[int, ...] | None]) -> None:
    """Raises for a topic that does not exist or may not be described, which would seem to have no readers. For the same
    reason, says when groups are hidden from the user."""
    from logctl.admin.groups.hidden import hidden_groups
    from logctl.admin.topics.topics import TopicSelection, list_topics
    from logctl.common.patterns import is_pattern

    if pattern := next(filter(is_pattern, topics), None):
        raise UsageError(
            f"--topic {pattern}: a topic's name was expected, not a pattern", "repeat --topic for each topic"
        )
    found = list_topics(session.cluster, TopicSelection(tuple(topics)), session.deadline)
    for error in found.failures.values():
        raise error
    select_places(topics, [(topic.name, one.number) for topic in found.topics for one in topic.partitions])
    for error in hidden_groups(session.cluster, session.deadline).values():
        session.front_end.note(f"{error.message}: {error.hint}")
