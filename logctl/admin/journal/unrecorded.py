"""Finds the settings that an undo cannot restore, because the cluster reports a topic's own values as defaults."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.admin.changes.config_values import same_value
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource, Snapshot, State
from logctl.client.admin.configs import Entity


def unrecorded_settings(
    plan: Plan, verified: Mapping[Resource, State], snapshot: Snapshot, *, if_unread: bool
) -> Iterator[str]:
    """Yield a sentence for each value that the plan set and that is in force, but was never seen as an override.

    `if_unread`: also for the topics whose values in force are not in the snapshot.
    """
    for resource, before, after in plan.changes:
        if resource.kind != "topic" or before is None or after is None or not (seen := verified.get(resource)):
            continue
        configs = snapshot.settings.get(Entity(*resource))
        in_force = {config.name: config for config in configs or ()}
        for name, value in after.get("configs", {}).items():
            if not isinstance(value, str) or name in (seen.get("configs") or {}):
                continue
            if (config := in_force.get(name)) and same_value(name, config.type, config.value, value):
                yield (
                    f"{name} is still {value} on {resource}, and its earlier value was not recorded, because "
                    "the cluster reports the setting as a default"
                )
            elif configs is None and if_unread:
                yield (
                    f"{name} may still be {value} on {resource}, and its earlier value was not recorded, because "
                    "the cluster does not report the setting as the topic's own"
                )
