"""kafka-share-groups: list, describe and delete share groups, and change their start offsets."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.cli.apache.consumer_groups import assignment_text, check_options, column_width, known_names
from logctl.cli.apache.failures import ScriptFailure, java_class, print_failure, sentence
from logctl.cli.apache.group_changes import reset_offsets
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import PATIENCE_S, change, connected, topic_exists
from logctl.cli.apache.tables import row
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.lag_figures import GroupLag
    from logctl.client.admin.group_kinds import Group

PURPOSE = "This tool helps to list, describe, delete and manage the offsets of share groups."
OPTIONS = """
--all-groups                 With --describe or --delete: every share group.
--all-topics                 With --reset-offsets: reset every topic in which the group has offsets.
--bootstrap-server <String>  A broker, as HOST:PORT. Required.
--command-config <String>    File of client properties.
--delete                     Delete groups.
--delete-offsets             Delete the start offsets of a group in some topics.
--describe                   Show start offsets and lag, the members, or the state of groups.
--dry-run                    With --reset-offsets: only show the new offsets.
--execute                    With --reset-offsets: set the new offsets.
--export                     With --reset-offsets: print the new offsets as CSV.
--from-file <String>         Reset to the offsets in this CSV file.
--group <String>             The group's name.
--help                       Show this help.
--list                       List the groups.
--members                    With --describe: show the group's members.
--offsets                    With --describe: show start offsets and lag (the default).
--reset-offsets              Set the start offsets of a group without members.
--state [String]             With --describe or --list: show group states; a value filters --list by state.
--timeout <Long>             Milliseconds to wait for the cluster; 60000 by default.
--to-current                 Reset to the current start offsets.
--to-datetime <String>       Reset offsets to this time, such as 2026-01-31T12:00:00.000.
--to-earliest                Reset to the earliest offsets.
--to-latest                  Reset to the latest offsets.
--to-offset <Long>           Reset to this offset.
--topic <String>             A topic; with --reset-offsets also some partitions, such as orders:0,1. May be repeated.
--verbose                    With --describe: show more columns.
--version                    Show the version.
"""
_ACTIONS: Final = ("list", "describe", "delete", "reset-offsets", "delete-offsets")
_ERRORS: Final = "org.apache.kafka.common.errors"
_EMPTY: Final = "Empty"

Columns = Sequence[tuple[str, int]]
"""The title and the width of each column."""


def run(given: GivenOptions) -> int:
    if len(given.one_of(_ACTIONS)) != 1:
        raise Misused(f"Command must include exactly one action: {', '.join(f'--{name}' for name in _ACTIONS)}.")
    check_options(given)
    if "reset-offsets" in given:
        if not given.one_of(("execute", "dry-run")):
            raise Misused("Option [reset-offsets] takes the option: [execute] or [dry-run]")
        if "group" not in given:
            raise Misused("Option [reset-offsets] takes the option: [group]")
    timeout_ms = given.number("timeout")
    with connected(given, "listGroups", PATIENCE_S if timeout_ms is None else timeout_ms / 1000) as session:
        states = _states(session)
        names = sorted(states if "all-groups" in given else set(given.texts("group")))
        if "list" in given:
            _list(given, states)
        elif "describe" in given:
            _describe(session, given, names, states)
        elif "delete" in given:
            _delete(session, names, states)
        elif "delete-offsets" in given:
            _delete_offsets(session, given, states)
        else:
            return _reset(session, given, states)
    return 0


def failed(error: LogctlError) -> int:
    """Print the failure. Like Apache's script, this one then ends with 0."""
    print(f"\nError: Executing share group command failed due to {java_class(error)}: {sentence(error)}")
    return 0


def _states(session: Session) -> dict[str, str]:
    """Return the state of each share group."""
    from logctl.admin.groups.groups import GroupSelection, served_groups

    listing = served_groups(session.cluster, GroupSelection(), session.deadline)
    for failure in listing.failures.values():
        raise failure
    return {group.name: group.state for group in listing.groups if group.kind.lower() == "share"}


def _list(given: GivenOptions, states: dict[str, str]) -> None:
    wanted = known_names(given.text("state"), (_EMPTY, "Stable", "Dead"), "state")
    states = {name: state for name, state in states.items() if not wanted or state.lower() in wanted}
    widths = [column_width(states)]
    lines = [row(widths, pair) for pair in (("GROUP", "STATE"), *states.items())] if "state" in given else states
    for line in lines:
        print(line)


def _describe(session: Session, given: GivenOptions, names: list[str], states: dict[str, str]) -> None:
    from logctl.admin.groups.groups import GroupSelection
    from logctl.admin.groups.lag_figures import AgePrecision
    from logctl.admin.groups.lag_reading import lag_of_groups

    for name in names:
        if name not in states:
            raise ScriptFailure(f"Group {name} not found.", f"{_ERRORS}.GroupIdNotFoundException")
    if not names:
        return
    lags = lag_of_groups(session.cluster, GroupSelection(tuple(names)), session.deadline, times=AgePrecision.NONE)
    for lag in lags.groups:
        if lag.group.idle:
            print(f"\nShare group '{lag.group.name}' has no active members.", file=sys.stderr)
        if "members" in given:
            _print_members(lag.group, given)
        elif "state" in given:
            _print_state(lag.group, given)
        else:
            _print_offsets(lag, given)
    for failure in lags.failures.values():
        raise failure


def _print_table(group: Group, columns: Columns, rows: Sequence[Sequence[object]], given: GivenOptions) -> None:
    """Print the rows behind the group's name. Epochs are shown only with --verbose."""
    shown = [index for index, (title, _) in enumerate(columns) if "verbose" in given or not title.endswith("EPOCH")]
    widths = [column_width([group.name]), *(columns[index][1] for index in shown)]
    if rows:
        print("\n" + row(widths, ["GROUP", *(columns[index][0] for index in shown)]))
    for cells in rows:
        print(row(widths, [group.name, *(cells[index] for index in shown)]))


def _print_offsets(lag: GroupLag, given: GivenOptions) -> None:
    if not lag.partitions:
        print(f"\nShare group '{lag.group.name}' has no offset information.")
    topic_width = column_width(item.topic for item in lag.partitions)
    columns = (("TOPIC", topic_width), ("PARTITION", 10), ("LEADER-EPOCH", 13), ("START-OFFSET", 13), ("LAG", 0))
    rows = [
        (item.topic, item.partition, item.leader_epoch if item.leader_epoch >= 0 else None, item.committed, item.lag)
        for item in lag.partitions
    ]
    _print_table(lag.group, columns, rows, given)


def _print_members(group: Group, given: GivenOptions) -> None:
    columns = (
        ("CONSUMER-ID", column_width(member.member_id for member in group.members)),
        ("HOST", column_width(member.host for member in group.members)),
        ("CLIENT-ID", column_width(member.client_id for member in group.members)),
        ("#PARTITIONS", 12),
        ("MEMBER-EPOCH", 13),
        ("ASSIGNMENT", 0),
    )
    rows = []
    for member in group.members:
        count, assignment = sum(map(len, (member.assignment or {}).values())), assignment_text(member.assignment)
        rows.append((member.member_id, member.host, member.client_id, count, member.epoch, assignment))
    _print_table(group, columns, rows, given)


def _print_state(group: Group, given: GivenOptions) -> None:
    address = group.coordinator.address
    coordinator = f"{address.host}:{address.port}  ({group.coordinator.node_id})"
    width = column_width([coordinator], 25)
    columns = ("COORDINATOR (ID)", width), ("STATE", 15), ("GROUP-EPOCH", 12), ("ASSIGNMENT-EPOCH", 17), ("#MEMBERS", 0)
    cells = (coordinator, group.state, group.epoch, group.assignment_epoch, len(group.members))
    _print_table(group, columns, [cells], given)


def _delete(session: Session, names: list[str], states: dict[str, str]) -> None:
    refused = {}
    for name in names:
        try:
            if name not in states:
                raise ScriptFailure(f"Group '{name}' is not a share group.", f"{_ERRORS}.GroupIdNotFoundException")
            if states[name] != _EMPTY:
                raise ScriptFailure(f"Share group '{name}' is not EMPTY.", f"{_ERRORS}.GroupNotEmptyException")
            change(session, "group delete", {"groups": [name]})
        except LogctlError as error:
            refused[name] = error
    deleted = ", ".join(f"'{name}'" for name in names if name not in refused)
    if not refused:
        print(f"Deletion of requested share groups ({deleted}) was successful.")
        return
    print("\nError: Deletion of some share groups failed:")
    for name, reason in refused.items():
        print(f"* Group '{name}' could not be deleted due to: {java_class(reason)}: {sentence(reason)}")
    if deleted:
        print(f"\nThese share groups were deleted successfully: {deleted}")


def _delete_offsets(session: Session, given: GivenOptions, states: dict[str, str]) -> None:
    name, topics = given.text("group") or "", sorted(set(given.texts("topic")))
    if states.get(name) != _EMPTY:
        print("\nError: The group is not empty." if name in states else f"\nError: Group {name} not found.")
        return
    existing = [topic for topic in topics if topic_exists(session, topic)]
    if existing:
        change(session, "group delete-offsets", {"group": name, "topic": existing})
    widths = [column_width(topics)]
    print("\n" + row(widths, ("TOPIC", "STATUS")))
    for topic in topics:
        status = "Successful" if topic in existing else "Error: This server does not host this topic-partition."
        print(row(widths, (topic, status)))


def _reset(session: Session, given: GivenOptions, states: dict[str, str]) -> int:
    name = given.text("group") or ""
    try:
        if name not in states:  # the reset would create a consumer group
            raise ScriptFailure(
                f"Share group '{name}' does not exist. Set share.auto.offset.reset with kafka-configs.sh to choose "
                "where a new group begins."
            )
        if states[name] != _EMPTY:
            raise ScriptFailure(f"Share group '{name}' is not empty.")
        reset_offsets(session, given)
    except LogctlError as error:
        return print_failure(error)
    return 0
