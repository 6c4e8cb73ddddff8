"""Finds the groups of a restore, and commits their offsets.

Records get new offsets, so the groups' offsets can be set only after the last record. logctl's coordinators make
consumers wait until then (`wire/closed_topics.py`). Elsewhere a consumer that starts meanwhile finds no offsets.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.aims import unmet_remains
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.groups.reset_files import write_positions
from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.restoring.guard import Protection
from logctl.client.admin.builds import withhold_offsets
from logctl.client.admin.group_kinds import CLASSIC, CONSUMER, SHARE
from logctl.client.admin.group_states import has_members, listed_groups, named_groups
from logctl.client.admin.groups import GroupOverview, describe
from logctl.client.admin.offsets import Failures, OffsetAndMetadata, OffsetsByGroup, commit_offsets
from logctl.client.admin.share_positions import read_offsets
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import wait_for
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import AccessDenied, Declined
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.restore_copy import RestoredPartition
from logctl.services.backup.admin.restore_target import raise_first
from logctl.services.backup.model.points import SavedGroup, SavedTopic
from logctl.services.sql.model.status import query_of_group
from logctl.wire.closed_topics import is_restoring

_WAITING_KINDS: Final = (CLASSIC, CONSUMER)
_REPLAY: Final = "replay the whole topic, or skip records, depending on auto.offset.reset"
_RETRIED: Final = ("UNKNOWN_TOPIC", "COORDINATOR_LOAD_IN_PROGRESS")
"""The coordinator's metadata lacks the new topic, or a member has yet to give up the deleted topic."""


def existing_groups(session: Session, names: Collection[str]) -> dict[str, GroupOverview]:
    failures: Failures = {}
    groups = listed_groups(session.cluster, names.__contains__, failures, session.deadline) if names else {}
    raise_first(failures)
    return groups


class RestoreConsumers:
    """Checks that the consumers of a restore's groups will use the restored offsets."""

    def __init__(self, session: Session, topic: str, groups: Collection[str], protection: Protection) -> None:
        self._session, self._topic, self._groups = session, topic, groups
        self._can_wait = bool(groups) and protection.by_brokers and withhold_offsets(session.cluster, session.deadline)

    def refuse_members(self, kinds_that_wait: Collection[str] = ()) -> dict[str, GroupOverview]:
        """Raise Declined if a group of another type has members, and return the groups with members."""
        groups = existing_groups(self._session, self._groups)
        active = {name: group for name, group in groups.items() if has_members(group.state)}
        if refused := [name for name, group in active.items() if group.kind not in kinds_that_wait]:
            raise _running_consumers(refused)
        return active

    def refuse_readers(self, existing: Topic | None) -> dict[str, GroupOverview]:
        """Raise Declined if members can get a position in the topic, and return the groups whose members wait."""
        must_wait = self._can_wait and (existing is None or is_restoring(existing.configs or {}))
        return self.refuse_members(_WAITING_KINDS if must_wait else ())

    def check_plan(self, existing: Topic | None, *, is_copy: bool) -> None:
        """Also refuse the members that may still have positions in the deleted topic, or that read a copy's source."""
        waiting = self.refuse_readers(existing)
        if existing or not waiting:
            return
        described = describe(Coordinators(self._session.cluster), waiting, self._session.deadline)
        raise_first(described.failures)
        if readers := [
            name
            for name, group in described.groups.items()
            if is_copy
            or group.is_rebalancing
            or any(member.assignment is None or member.assignment.get(self._topic) for member in group.members)
        ]:
            raise _running_consumers(readers)

    def warnings(self, kinds: Mapping[str, str]) -> Iterator[Consequence]:
        """Yield a warning for the groups that the brokers cannot make wait. `kinds`: the type of each group."""
        if unseen := [name for name, kind in kinds.items() if kind == SHARE or not self._can_wait]:
            yield (
                warning(
                    "waiting-consumers-unseen",
                    f"consumers that wait for topic {self._topic} cannot be seen: keep the consumers of "
                    f"{named_groups(unseen)} stopped until the restore ends, or they {_REPLAY}",
                    topic=self._topic,
                    groups=unseen,
                )
            )


def _running_consumers(groups: Collection[str]) -> Declined:
    return Declined(
        f"cannot restore the offsets of {named_groups(groups)} while consumers are running",
        "stop the consumers and repeat the command; a killed consumer counts until its session times out. With "
        "--no-groups, `backup restore` sets no offsets, so consumers of the restored topic may skip "
        "records. After the restore of a deleted topic, restart the topic's producers",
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
        command = find("group", "reset").advised({"groups": groups, "topic": [topic], "to_earliest": True})
        message = f"{named_groups(groups)} got no offsets in topic {topic}, and may skip records"
        advice = f"stop the consumers, and run {command}"
        yield Remains(warning("readers-without-offsets", message, advice, topic=topic, groups=groups))


def with_readers(topic: SavedTopic, readers: Mapping[str, str]) -> SavedTopic:
    """Return the topic in which these groups start at the beginning of each partition without a saved offset."""
    groups = dict(topic["groups"])
    for name, kind in readers.items():
        saved = {entry[0]: entry for entry in groups[name]["offsets"]} if name in groups else {}
        offsets = [saved.get(number, (number, 0, "")) for number in range(len(topic["partitions"]))]
        groups[name] = SavedGroup(type=kind, offsets=offsets)
    return {**topic, "groups": groups}


class MovedGroups(NamedTuple):
    """The groups that got offsets, and what to report once the topic is open."""

    names: Collection[str]
    remains: Sequence[Remains]


def move_groups(
    session: Session,
    topic: Topic,
    saved: Mapping[str, SavedGroup],
    partitions: Sequence[RestoredPartition],
    *,
    overwrites: bool,
    is_new: bool,
) -> MovedGroups:
    """Commit the translated offsets. In a finished topic a group may have read on, so without `overwrites` only missing
    offsets are set. `is_new`: this run has created the topic, so any offset in the topic comes from a consumer."""
    keep_going(session)
    shares = {name for name, group in saved.items() if group["type"] == SHARE}
    present = _committed(session, existing_groups(session, saved), shares) if is_new or not overwrites else {}
    wanted: OffsetsByGroup = {}
    early, without_metadata = set(), set()
    for name, group in saved.items():
        for number, offset, metadata in group["offsets"]:
            if (place := (topic.name, number)) in present.get(name, ()):
                if not overwrites:
                    continue
                early.add(name)
            is_checkpoint = query_of_group(name) is not None  # names the query's state, and lists no records
            kept = metadata if is_checkpoint or partitions[number].keeps_distances(offset) else ""
            if kept != metadata:
                without_metadata.add(name)
            wanted.setdefault(name, {})[place] = OffsetAndMetadata(partitions[number].new_offset(offset), kept)
    refused = _commit(session, topic.name, wanted, shares)
    remains = [*_refusals(session, topic, refused, wanted)]
    if groups := sorted(early - refused.keys()):
        message = (
            f"consumers of {named_groups(groups)} committed offsets in topic {topic.name} during the restore, and may "
            "have replayed records; the saved offsets are now set"
        )
        remains.append(Remains(warning("groups-replayed", message, topic=topic.name, groups=groups)))
    if groups := sorted(without_metadata):
        message = (
            f"the commit metadata of {named_groups(groups)} is not copied where the gaps between the offsets of topic "
            f"{topic.name} have changed; consumers that list finished records in the metadata process them again"
        )
        remains.append(Remains(warning("commit-metadata-dropped", message, topic=topic.name, groups=groups)))
    return MovedGroups(wanted.keys() - refused.keys(), remains)


def _committed(session: Session, groups: Collection[str], shares: Collection[str]) -> OffsetsByGroup:
    failures: Failures = {}
    offsets = read_offsets(session.cluster, groups, shares, failures, session.deadline)
    raise_first(failures)
    return offsets


def _commit(session: Session, topic: str, wanted: OffsetsByGroup, shares: Collection[str]) -> dict[str, str]:
    """Commit the offsets and read them back. Returns the reason for each group that has members or is denied to the
    user, and raises all other errors, after which the restore can be continued."""
    refused: dict[str, str] = {}

    def pending() -> OffsetsByGroup:
        return {name: offsets for name, offsets in wanted.items() if name not in refused}

    def is_committed() -> bool:
        failures: Failures = {}
        for name in commit_offsets(session.cluster, pending(), failures, session.deadline, shares=shares):
            refused[name] = f"consumers joined during the restore, and now {_REPLAY}"
        for subject, error in failures.items():
            if isinstance(error, AccessDenied):
                refused[subject.removeprefix("group ")] = f"you lack permission, so consumers will {_REPLAY}"
            elif not error.kafka_name.startswith(_RETRIED):
                raise error
        seen = _committed(session, pending(), shares)
        return all(offsets.items() <= seen.get(name, {}).items() for name, offsets in pending().items())

    wait_for(is_committed, f"the cluster did not show the groups' offsets for topic {topic}", session.deadline)
    return refused


def _refusals(session: Session, topic: Topic, refused: Mapping[str, str], wanted: OffsetsByGroup) -> Iterator[Remains]:
    """Save the offsets of the refused groups for `group reset`, and yield a failure for each reason."""
    positions = {name: {place: entry.offset for place, entry in wanted[name].items()} for name in sorted(refused)}
    if not positions:
        return
    path, text = state_home() / "restores" / topic.id_text / f"{topic.name[:200]}.csv", write_positions(positions)
    try:
        make_private_folder(path.parent)
        atomic_write(path, text, 0o600)
    except OSError as error:
        session.front_end.warn(f"cannot write {path}: {error.strerror}; its lines are {' '.join(text.splitlines())}")
    for reason in sorted(set(refused.values())):
        groups = [name for name in positions if refused[name] == reason]
        reset = find("group", "reset").advised({"groups": groups, "from_file": str(path)})
        message = f"{named_groups(groups)} got no offsets in topic {topic.name}: {reason}"
        advice = f"to continue at the saved offsets, stop the consumers and run {reset}"
        yield unmet_remains(warning("groups-not-restored", message, advice, topic=topic.name, groups=groups), session)
