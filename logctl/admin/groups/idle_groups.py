"""Which groups have had neither members nor commits for a time."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.groups.commit_times import group_activity
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import group_prefixes
from logctl.client.admin.group_kinds import IDLE_STATES
from logctl.client.admin.groups import GroupOverview
from logctl.client.deadline import Deadline, now_ms
from logctl.common.errors import LogctlError, OperationFailed

_READ_HINT: Final = "this needs the right to read that topic, which hosted clusters may hide"


class IdleGroups(NamedTuple):
    groups: list[GroupOverview]
    unknown: dict[str, LogctlError]
    of_services: list[str]

    @property
    def omissions(self) -> list[str]:
        """Return a sentence that names the groups of services, if any were left out."""
        reason = "groups of services are left out, because a paused service still needs its offsets"
        return [f"{reason}: {join_names(self.of_services, 10)}"] if self.of_services else []


def idle_groups(session: Session, groups: Sequence[GroupOverview], idle_s: float) -> IdleGroups:
    """Return the groups without a member or a commit in the last `idle_s`, and an error for each group of which that is
    unknown. The search has a timeout of its own."""
    prefixes = group_prefixes()
    memberless = [group for group in groups if group.state.lower() in (*IDLE_STATES, "")]
    empty = {group.name: group for group in memberless if not group.name.startswith(prefixes)}
    deadline = Deadline(session.timeout_s, whole=session.deadline)
    activity = group_activity(session.cluster, empty, deadline, max(0, now_ms() - round(idle_s * 1000)))
    session.deadline.extend(deadline.elapsed_s)
    active = {*activity.changed, *(name for name, _ in activity.commits_ms)}
    result = IdleGroups([], {}, [group.name for group in memberless if group.name not in empty])
    for name in (name for name in empty if name not in active):
        doubt = f"it is unknown whether group {name} is idle"
        if not empty[name].state:
            result.unknown[name] = OperationFailed(f"{doubt}: the cluster does not list the states of groups")
        elif name in activity.searched:
            result.groups.append(empty[name])
        else:
            hint = "raise --timeout" if deadline.expired else _READ_HINT
            result.unknown[name] = OperationFailed(f"{doubt}: __consumer_offsets could not be read", hint)
    return result
