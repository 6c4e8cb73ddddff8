"""Finds the groups of a restore, and commits their offsets."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session
from logctl.admin.groups.unread_records import GroupPositions
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.group_states import has_members, listed_groups, named_groups
from logctl.client.admin.groups import GroupOverview
from logctl.client.admin.offsets import Failures, OffsetAndMetadata, OffsetsByGroup, commit_offsets
from logctl.client.admin.share_positions import read_offsets
from logctl.client.deadline import wait_for
from logctl.common.errors import Declined
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.restore_target import (
    raise_first,
)
from logctl.services.backup.model.points import SavedGroup, SavedTopic


def existing_groups(session: Session, names: Collection[str]) -> dict[str, GroupOverview]:
    failures: Failures = {}
    groups = listed_groups(session.cluster, names.__contains__, failures, session.deadline) if names else {}
    raise_first(failures)
    return groups


def refuse_members(groups: Mapping[str, GroupOverview]) -> None:
    if active := [name for name, group in groups.items() if has_members(group.state)]:
        raise _running_consumers(active)


def _running_consumers(groups: Collection[str]) -> Declined:
    return Declined(
        f"cannot restore the offsets of {named_groups(groups)} while consumers are running",
        "stop the consumers and repeat the command; a killed consumer counts until its session times out. With "
        "--no-groups, `logctl backup restore` sets no offsets, so consumers of the restored topic may skip records",
    )


def topic_readers(session: Session, name: str) -> dict[str, str]:
    """Return the type of each group that has offsets or members in an existing topic."""
    keep_going(session)
    positions = GroupPositions(session, [name])
    if positions.doubt:
        session.front_end.warn(f"groups that read topic {name} may be overlooked, and skip records: {positions.doubt}")
    return {reader.group.name: reader.group.kind for reader in positions.readers(name) if reader.partitions}


def unmoved_groups(session: Session, topic: str, moved: Collection[str]) -> Iterator[Remains]:
    """Yield a warning for the readers of a restored topic that got no offsets, as when they began after the preview."""
    if groups := sorted(topic_readers(session, topic).keys() - moved):
        command = find("group", "reset").command_line({"groups": groups, "topic": [topic], "to_earliest": True})
        message = f"{named_groups(groups)} got no offsets in topic {topic}, and may skip records"
        yield Remains(warning("groups-not-restored", message, f"stop the consumers, and run `{command}`"))


def with_readers(topic: SavedTopic, readers: Mapping[str, str]) -> SavedTopic:
    """Return the topic in which these groups start at the beginning of each partition without a saved offset."""
    groups = dict(topic["groups"])
    for name, kind in readers.items():
        saved = {entry[0]: entry for entry in groups[name]["offsets"]} if name in groups else {}
        offsets = [saved.get(number, (number, 0, "")) for number in range(len(topic["partitions"]))]
        groups[name] = SavedGroup(type=kind, offsets=offsets)
    return {**topic, "groups": groups}


def move_groups(
    session: Session,
    topic: str,
    saved: Mapping[str, SavedGroup],
    new_offset: Callable[[int, int], int],
    *,
    overwrites: bool,
) -> int:
    """Commit the offsets that `new_offset` gives for a partition and a saved offset, and return the number of groups.
    In a finished topic a group may have read on, so without `overwrites` only missing offsets are set."""
    cluster, deadline = session.cluster, session.deadline
    shares = {name for name, group in saved.items() if group["type"] == SHARE}
    failures: Failures = {}

    def committed(groups: Collection[str]) -> OffsetsByGroup:
        offsets = read_offsets(cluster, groups, shares, failures, deadline)
        raise_first(failures)
        return offsets

    keep_going(session)
    kept = {} if overwrites else committed(existing_groups(session, saved))
    wanted: OffsetsByGroup = {}
    for name, group in saved.items():
        for number, offset, metadata in group["offsets"]:
            if (place := (topic, number)) not in kept.get(name, ()):
                wanted.setdefault(name, {})[place] = OffsetAndMetadata(new_offset(number, offset), metadata)

    def is_committed() -> bool:
        """A coordinator refuses a topic that is not yet in its metadata, so the commit is repeated."""
        if active := commit_offsets(cluster, wanted, failures, deadline, shares=shares):
            raise _running_consumers(active)
        if all(error.kafka_name.startswith("UNKNOWN_TOPIC") for error in failures.values()):
            failures.clear()
        seen = committed(wanted)
        return all(offsets.items() <= seen.get(name, {}).items() for name, offsets in wanted.items())

    wait_for(is_committed, f"the cluster did not show the groups' offsets for topic {topic}", deadline)
    return len(wanted)
