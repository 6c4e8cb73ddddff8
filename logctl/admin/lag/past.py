"""Adds to the histories of lagging groups what their samples do not show: the past, and faults of the cluster.

Every lagging group gets its commit interval from a short read of the offsets topic. Only a group whose unread records
are not new costs more: searches for its earlier end offsets and, on a busy cluster, a longer read.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from logctl.admin.groups.commit_pattern import PAST_S
from logctl.admin.lag.history import GroupHistory
from logctl.admin.lag.model import LagModel
from logctl.admin.lag.probes import ClusterProbes

if TYPE_CHECKING:
    from logctl.admin.timeline.group_log import GroupLog

_NEW_S: Final = 25.0
_RETRY_S: Final = 60.0


def complete_histories(model: LagModel, probes: ClusterProbes, at_s: float) -> None:
    """Read the past of each lagging group once, and the faults of the cluster that may hold a group up. A group that
    has been watched for a while takes only its habits from the past."""
    histories, model.allowed_delays = model.histories, probes.allowed_delays()
    due = {name: history for name, history in histories.items() if history.retry_s <= at_s and _lacks_past(history)}
    suspects = {name: history for name, history in due.items() if _is_suspect(history, model.now_ms)}
    logs = _read_patterns(suspects | {name: due[name] for name in due if not due[name].habits.pattern}, probes, at_s)
    rebuilt = _rebuilt({name: suspects[name] for name in suspects if name in logs}, logs, model, probes)
    standing = {name for name, history in histories.items() if history.may_wait_for_cluster}
    standing.update(name for name, history in rebuilt.items() if history.has_standing_consumer)
    outages = probes.outages(standing) if standing else {}
    for name, history in rebuilt.items():
        if len(histories[name].samples) == 1 and name not in outages:
            histories[name] = history
        else:
            histories[name].habits, histories[name].has_past = history.habits, True
    for name, history in histories.items():
        history.outage = outages.get(name)


def _lacks_past(history: GroupHistory) -> bool:
    return not (history.has_past or history.is_interrupted) and bool(history.standstills or history.unstarted)


def _is_suspect(history: GroupHistory, now_ms: int) -> bool:
    """Return whether the group has unread records that are not new, and has been watched for less than `PAST_S`."""
    if history.samples[-1].at_s - history.watched_since_s >= PAST_S:
        return False
    if len(history.samples) > 1:
        return history.has_backlog
    rows = (entry for entry in history.lag.partitions if entry.lag)
    is_old = any(not entry.member or now_ms - (entry.oldest_ms or 0) > _NEW_S * 1000 for entry in rows)
    return is_old or bool(history.unstarted)


def _read_patterns(histories: Mapping[str, GroupHistory], probes: ClusterProbes, at_s: float) -> dict[str, GroupLog]:
    """Give these histories their commit patterns, and return the logs that could be read."""
    if not histories:
        return {}
    from logctl.admin.groups.commit_pattern import pattern_of

    logs = probes.recent_logs([history.lag.group for history in histories.values()])
    for name, history in histories.items():
        if name in logs:
            history.habits.pattern = pattern_of(logs[name])
        else:
            history.retry_s = at_s + _RETRY_S
    return logs


def _rebuilt(
    histories: Mapping[str, GroupHistory], logs: Mapping[str, GroupLog], model: LagModel, probes: ClusterProbes
) -> dict[str, GroupHistory]:
    """Return these histories as a watcher would have them. A retired group of quiet topics needs no longer read."""
    if not histories:
        return {}
    from logctl.admin.lag.replay import GroupPast, replayed

    times_ms, ends = probes.earlier_ends([history.lag for history in histories.values()], model.now_ms)
    pasts = {name: GroupPast(logs[name], times_ms, ends, model.now_ms) for name in histories}
    cut_short = [
        history.lag.group
        for name, history in histories.items()
        if not (logs[name].spans and logs[name].spans[-1][0] <= times_ms[1])
        and (history.lag.group.members or any(map(pasts[name].write_times_ms, history.lag.partitions)))
    ]
    for name, log in probes.earlier_logs(cut_short, times_ms).items() if cut_short else ():
        pasts[name] = pasts[name]._replace(log=log)
    return {name: replayed(history, pasts[name], model.limits.trend_s) for name, history in histories.items()}
