"""What a failover does for groups besides moving their offsets: it applies the groups' own settings, and warns of what
share groups and streams groups will meet on the target."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.admin.configs import SET, Entity, alter_configs
from logctl.client.admin.group_kinds import SHARE, STREAMS
from logctl.client.admin.group_states import named_groups
from logctl.client.admin.groups import serves_groups
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.groups import by_group
from logctl.services.mirror.admin.held_back import planned_operations
from logctl.services.mirror.model.group_rules import GroupTranslation, is_followed, share_groups_of
from logctl.services.mirror.model.group_settings import (
    SettingsByGroup,
    groups_without_offsets,
    read_group_settings,
    stored_group_settings,
)
from logctl.services.mirror.model.group_sync import GroupsPlan


def handover_plans(session: Session, source: Cluster | None, mirror: FoundMirror, groups: GroupsPlan) -> list[Plan]:
    """Without a source, the settings are those that the mirror has stored."""
    target, deadline = session.cluster, session.deadline
    entries = [entry for entry in (*groups.translations, *groups.unstarted) if not entry.obstacle]
    names = {entry.group for entry in entries}
    unjoined: set[str] | None = set()
    if source is None:
        left = {entry.group for entry in groups.translations if entry.obstacle}
        wanted = {
            group: values
            for group, values in stored_group_settings(mirror.control).items()
            if group not in left and is_followed(mirror.definition, group)
        }
    else:
        known = {entry.group for entry in (*groups.translations, *groups.unstarted)}
        unjoined = groups_without_offsets(source, mirror.definition, known, deadline)
        wanted = read_group_settings(source, names.union(unjoined or ()), deadline)
    present = read_group_settings(target, wanted.keys() | share_groups_of(entries), deadline)
    changes, warnings = _settings_changes(wanted, present)
    if unjoined is None:
        warnings.append(
            warning(
                "group-settings-left",
                "any settings of groups without offsets are not copied, because the source cluster does not list them; "
                "that needs Apache Kafka 4.1 or later, and DescribeConfigs on the cluster",
            )
        )
    for group, reason in _refusals(target, changes, deadline).items():
        warnings.append(
            warning(
                "group-settings-left",
                f"the settings of group {group} are not copied ({_settings_text(changes.pop(group))}): {reason}",
                groups=[group],
            )
        )
    effective = {group: (present.get(group) or {}) | changes.get(group, {}) for group in names | changes.keys()}
    warnings += share_warnings(entries, effective)
    streams = {entry.group for entry in entries if entry.kind == STREAMS}
    if streams and not serves_groups(target, STREAMS, deadline):
        warnings.append(
            warning(
                "streams-groups-unserved",
                "the target cluster serves no streams groups, which need streams.version=1, "
                "on logctl nodes or on Apache Kafka 4.2 or later; "
                f"set group.protocol=classic in the applications of {named_groups(streams)}, which then continue at "
                "the moved offsets",
                groups=sorted(streams),
            )
        )
    operations = [ChangeSettings(Entity("group", group), values) for group, values in sorted(changes.items())]
    return [Plan("", consequences=tuple(warnings)), *planned_operations(session, operations)]


def _settings_changes(
    wanted: SettingsByGroup, present: SettingsByGroup
) -> tuple[dict[str, dict[str, str]], list[Consequence]]:
    """The settings to set by group, and a warning for the other settings. A value that is set on the target stays."""
    changes, warnings, unread = {}, [], []
    for group, values in sorted(wanted.items()):
        own = present.get(group, {})
        if values is None:
            unread.append(group)
        elif own is None:
            reason = "the group's settings on the target cluster cannot be read"
            warnings.append(
                warning(
                    "group-settings-left",
                    f"the settings of group {group} are not copied ({_settings_text(values)}): {reason}",
                    groups=[group],
                )
            )
        else:
            if new := {name: value for name, value in values.items() if name not in own}:
                changes[group] = new
            if kept := {name: value for name, value in values.items() if own.get(name, value) != value}:
                warnings.append(
                    warning(
                        "group-settings-left",
                        f"group {group} keeps its own values on the target cluster; on the source cluster it has "
                        f"{_settings_text(kept)}",
                        groups=[group],
                    )
                )
    if unread:
        warnings.append(
            warning(
                "group-settings-left",
                f"any settings of {named_groups(unread)} are not copied, because they cannot be read on the source "
                "cluster; reading them needs DescribeConfigs on the groups",
                groups=unread,
            )
        )
    return changes, warnings


def _refusals(target: Cluster, changes: Mapping[str, Mapping[str, str]], deadline: Deadline) -> dict[str, str]:
    """By group, why the target would refuse the settings."""
    alterations = {
        Entity("group", group): {name: (SET, value) for name, value in values.items()}
        for group, values in changes.items()
    }
    answers = alter_configs(target, alterations, deadline, validate_only=True).answers if changes else {}
    return {entity.name: error.message for entity, error in answers.items() if error is not None}


def _settings_text(values: Mapping[str, str]) -> str:
    return ", ".join(f"{name}={value}" for name, value in sorted(values.items()))


def share_warnings(
    entries: Collection[GroupTranslation], settings: Mapping[str, Mapping[str, str]]
) -> Iterator[Consequence]:
    """`settings`: by group, its own settings on the target after the failover."""
    shares = by_group(entry for entry in entries if entry.kind == SHARE)
    for group, partitions in sorted(shares.items()):
        counts = [entry.share.finished for entry in partitions if entry.share and entry.share.start >= 0]
        if None in counts or any(counts):
            records = (
                "an unknown number of records"
                if None in counts
                else f"up to {counted(sum(filter(None, counts)), 'record')}"
            )
            yield warning(
                "share-records-repeated",
                f"share group {group} has acknowledged {records} beyond its start offsets, which are delivered again",
                group=group,
            )
        unread = [entry for entry in partitions if entry.source_offset < 0]
        if tried := [place_text(entry.target_partition) for entry in unread if entry.target is not None]:
            yield (
                warning(
                    "share-start-differs",
                    f"share group {group} has a start offset for {join_names(sorted(tried))} only on the target "
                    "cluster, and continues from there; to discard that offset, delete the group there before the "
                    "failover",
                    group=group,
                )
            )
        if unstarted := [place_text(entry.target_partition) for entry in unread if entry.target is None]:
            reset = settings[group].get("share.auto.offset.reset", "latest")
            yield (
                warning(
                    "share-start-differs",
                    f"share group {group} has no start offset for {join_names(sorted(unstarted))}, so it starts there "
                    f"by share.auto.offset.reset={reset}",
                    group=group,
                )
            )
