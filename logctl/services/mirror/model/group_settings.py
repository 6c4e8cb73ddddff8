"""The settings that groups have on the source. The mirror stores them, and the failover applies them.

group-settings/GROUP   the settings that are set on the group itself, or null if they could not be read
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from logctl.client.admin.configs import Entity, describe_each, existing
from logctl.client.admin.group_states import listed_groups
from logctl.client.admin.share_positions import read_offsets, share_names
from logctl.client.connection.link import NotOffered
from logctl.client.coordinators import newest
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import is_followed

_PREFIX: Final = "group-settings/"
_GROUPS_AT_ONCE: Final = 200

SettingsByGroup = dict[str, dict[str, str] | None]
"""Groups without settings of their own are absent. None: the settings could not be read."""


def read_group_settings(cluster: Cluster, groups: Collection[str], deadline: Deadline) -> SettingsByGroup:
    """Raises the errors of a cluster that does not answer."""
    if not groups or newest(cluster, "ConsumerGroupDescribe", deadline) < 0:  # older than the settings of groups
        return {}
    try:
        entities = [entity for entity in existing(cluster, "group", deadline) if entity.name in groups]
    except AccessDenied, NotOffered:
        entities = [Entity("group", group) for group in sorted(groups)]
    settings: SettingsByGroup = {}
    for start in range(0, len(entities), _GROUPS_AT_ONCE):
        described = describe_each(cluster, entities[start : start + _GROUPS_AT_ONCE], deadline)
        for entity, configs in described.answers.items():
            if values := {
                config.name: config.value for config in configs if config.is_set and config.value is not None
            }:
                settings[entity.name] = values
        unread = [entity.name for entity, error in described.missing.items() if not isinstance(error, NotOffered)]
        settings.update(dict.fromkeys(unread))
    return settings


def groups_without_offsets(
    source: Cluster, definition: MirrorDefinition, known: Collection[str], deadline: Deadline
) -> set[str] | None:
    """The followed groups beyond `known` that have settings but no offsets, as before their first member joins. A group
    with offsets moves with its topics. None if the source may have such groups, but does not list them."""
    if newest(source, "ConsumerGroupHeartbeat", deadline) < 1:  # older than the settings of groups
        return set()
    try:
        configured = {entity.name for entity in existing(source, "group", deadline)}
    except AccessDenied, NotOffered:
        return None
    groups = {group for group in configured if group not in known and is_followed(definition, group)}
    listed = listed_groups(source, groups.__contains__, {}, deadline) if groups else {}
    offsets = read_offsets(source, listed, share_names(listed.values()), {}, deadline)
    return {group for group in groups if not offsets.get(group)}


def stored_group_settings(control: MirrorControl) -> SettingsByGroup:
    with reading(control.name, "group-settings"):
        values = {group: decode(value)["settings"] for group, value in control.with_prefix(_PREFIX).items()}
        return {group: None if settings is None else dict(settings) for group, settings in values.items()}


def group_settings_entries(control: MirrorControl, wanted: Mapping[str, dict[str, str] | None]) -> list[ControlEntry]:
    """The entries that replace the stored settings. Settings that can no longer be read stay as they were read last."""
    stored = stored_group_settings(control)
    entries: list[ControlEntry] = [(_PREFIX + group, None) for group in stored if group not in wanted]
    return entries + [
        (_PREFIX + group, encode({"settings": settings}))
        for group, settings in wanted.items()
        if group not in stored or settings not in (None, stored[group])
    ]
