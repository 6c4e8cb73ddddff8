"""Adds to the histories of lagging groups what their samples do not show."""

from __future__ import annotations

from typing import Final

from logctl.admin.groups.lag.model import LagModel
from logctl.admin.groups.lag.probes import ClusterProbes

_JOIN_MS: Final = 10_000
"""A new member may skip the records of this time, before it has looked up the end."""
_RETRY_COMMITS_S: Final = 60.0


def complete_histories(model: LagModel, probes: ClusterProbes, at_s: float) -> None:
    """Read the earlier commits of lagging groups once, and the faults of the cluster that may hold a group up."""
    histories = model.histories
    lagging = {name: history for name, history in histories.items() if history.standstills or history.unstarted}
    if names := [name for name, history in lagging.items() if not history.commits and history.retry_s <= at_s]:
        commits = probes.recent_commits(names)
        for name in names:
            lagging[name].commits, lagging[name].retry_s = commits.get(name), at_s + _RETRY_COMMITS_S
            if name in commits and (places := lagging[name].unstarted):
                lagging[name].add_first_unread(probes.first_written(places, commits[name].changed_ms + _JOIN_MS))
    standing = [history for history in lagging.values() if history.may_wait_for_cluster]
    outages = probes.outages([history.lag.group.name for history in standing]) if standing else {}
    for name, history in histories.items():
        history.outage = outages.get(name)
