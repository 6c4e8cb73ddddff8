"""Finds the groups of a restore, and commits their offsets."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from logctl.admin.contexts.session import Session
from logctl.client.admin.group_states import has_members, listed_groups, named_groups
from logctl.client.admin.groups import GroupOverview
from logctl.client.admin.offsets import Failures
from logctl.common.errors import Declined
from logctl.services.backup.admin.restore_target import (
    raise_first,
)


def existing_groups(session: Session, names: Collection[str]) -> dict[str, GroupOverview]:
    failures: Failures = {}
    groups = listed_groups(session.cluster, names.__contains__, failures, session.deadline) if names else {}
    raise_first(failures)
    return groups


def refuse_members(groups: Mapping[str, GroupOverview]) -> None:
    if active := [name for name, group in groups.items() if has_members(group.state)]:
        raise running_consumers(active)


def running_consumers(groups: Collection[str]) -> Declined:
    return Declined(
        f"cannot restore the offsets of {named_groups(groups)} while consumers are running",
        "stop the consumers and repeat the command, or use `logctl backup restore` with --no-groups",
    )
