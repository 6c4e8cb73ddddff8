"""The group of a mirror's instances, and each instance's share of the partitions.

Instances are static members of a classic group. The group's leader gives each member a slot and the number of slots;
which slot owns a partition follows from its name, so new topics need no rebalance. Before the leader hands out the
slots, it fences the transactional id of every slot that was ever used. A member that has taken its slot's id and then
sees that its generation is still current is therefore the only writer of its partitions: any later generation fences
it first. No step depends on a clock.
"""

from __future__ import annotations

import json
import os
import re
import socket
import time
import zlib
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.client.consuming.group_member import (
    ClassicMembership,
    ask_coordinator,
    heartbeat_request,
    join_request,
    leave_request,
    sync_request,
)
from logctl.client.coordinators import Coordinators, GroupMetadata
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed
from logctl.local.local_nodes import write_private
from logctl.services.mirror.model.control import ControlWriter, fence_slots
from logctl.services.mirror.model.names import INSTANCE_FILE, MAX_SLOTS, mirror_group
from logctl.wire import errors

_PROTOCOL_TYPE: Final = "logctl-mirror"
_PROTOCOL: Final = "slots-1"
_FENCE_S: Final = 20.0
_REQUEST_S: Final = 10.0
_LEAVE_S: Final = 2.0
_MAX_HEARTBEAT_INTERVAL_S: Final = 1.0
_NOT_CURRENT: Final = (
    errors.UNKNOWN_MEMBER_ID, errors.ILLEGAL_GENERATION, errors.REBALANCE_IN_PROGRESS, errors.FENCED_INSTANCE_ID,
)  # fmt: skip
_INSTANCE_ID: Final = re.compile(r"[A-Za-z0-9._-]{1,100}")


class SlotAssignment(NamedTuple):
    """One generation of one member. `slot` is None for an instance that stands by. Slot 0 leads the mirror: it follows
    topics and groups. `members`: the instance ids of the generation."""

    instance: str
    member_id: str
    generation: int
    slot: int | None
    members: tuple[str, ...]

    @property
    def slots(self) -> int:
        return min(len(self.members), MAX_SLOTS)

    @property
    def is_leader(self) -> bool:
        return self.slot == 0

    def owns(self, partition: TopicPartition) -> bool:
        topic, number = partition
        return (zlib.crc32(topic.encode()) + number) % self.slots == self.slot


def instance_id(folder: Path, *, is_taken: bool = False) -> str:
    """The id stays with the service's folder, so that a restarted instance replaces its predecessor at once."""
    path = folder / INSTANCE_FILE
    with suppress(OSError):
        if not is_taken and _INSTANCE_ID.fullmatch(stored := path.read_text(encoding="utf-8", errors="replace")):
            return stored
    host = re.sub(r"[^A-Za-z0-9-]", "-", socket.gethostname().partition(".")[0])[:40]
    drawn = f"{host}-{os.urandom(4).hex()}"
    with suppress(OSError):  # without the file, a restart waits for the session timeout
        write_private(path, drawn)
    return drawn


def is_current(coordinators: Coordinators, mirror: str, assignment: SlotAssignment, deadline: Deadline) -> bool:
    """Send a heartbeat; returns whether the assignment's generation still holds."""
    return not _heartbeat(coordinators, mirror_group(mirror), assignment, deadline)


def _heartbeat(coordinators: Coordinators, group: str, assignment: SlotAssignment, deadline: Deadline) -> int:
    request = heartbeat_request(GroupMetadata(group, assignment.member_id, assignment.generation, assignment.instance))
    return ask_coordinator(coordinators, group, request, deadline, _NOT_CURRENT).error_code


class MirrorMembership:
    """`run` has a thread of its own; any thread may use the rest.

    `on_change` is called after each change of the assignment. With None, it may block while the instance commits."""

    def __init__(self, mirror: str, folder: Path, session_timeout_s: float, on_change: Callable[[], None]) -> None:
        self.instance = instance_id(folder)
        self.assignment: SlotAssignment | None = None
        self.error: LogctlError | None = None
        self._mirror = mirror
        self._group = mirror_group(mirror)
        self._folder = folder
        self._session_timeout_s = session_timeout_s
        self._on_change = on_change
        self._member_id = ""
        self._session_end_s = 0.0

    def is_leader(self) -> bool:
        """False also when the session may have expired, because another instance may lead by now."""
        assignment = self.assignment
        return assignment is not None and assignment.is_leader and time.monotonic() < self._session_end_s

    def run(self, cluster: Cluster, lifetime: Deadline) -> None:
        """Leaves the group when `lifetime` is cancelled. While the coordinator is away, the assignment stays."""
        coordinators = Coordinators(cluster)
        interval_s = min(_MAX_HEARTBEAT_INTERVAL_S, self._session_timeout_s / 5)
        while not lifetime.cancelled:
            try:
                self._turn(coordinators, lifetime)
                self.error = None
            except LogctlError as error:
                self.error = None if lifetime.cancelled else error
            lifetime.pause(interval_s if self.assignment or self.error else 0.01)
        with suppress(LogctlError):
            ask_coordinator(coordinators, self._group, leave_request(self._member()), Deadline(_LEAVE_S), _NOT_CURRENT)

    def _member(self, generation: int = -1) -> GroupMetadata:
        return GroupMetadata(self._group, self._member_id, generation, self.instance)

    def _turn(self, coordinators: Coordinators, lifetime: Deadline) -> None:
        session_end_s = time.monotonic() + self._session_timeout_s
        if self.assignment is None:
            code = self._join(coordinators, lifetime)
        elif code := _heartbeat(coordinators, self._group, self.assignment, Deadline(_REQUEST_S, whole=lifetime)):
            self.assignment = None
            self._on_change()
        if not code:
            self._session_end_s = session_end_s
        if code == errors.FENCED_INSTANCE_ID:  # another process has a copy of the service's folder
            self.instance = instance_id(self._folder, is_taken=True)
        if code in (errors.FENCED_INSTANCE_ID, errors.UNKNOWN_MEMBER_ID):
            self._member_id = ""

    def _join(self, coordinators: Coordinators, lifetime: Deadline) -> int:
        """Returns the error code that asks for another attempt."""
        rebalance_s = self._session_timeout_s + _FENCE_S
        timeout_s = 2 * (rebalance_s + _REQUEST_S)  # a coordinator gets half of the time
        membership = ClassicMembership(_PROTOCOL_TYPE, _PROTOCOL, self.instance, int(self._session_timeout_s * 1000))
        request = join_request(self._member(), membership, int(rebalance_s * 1000))
        joined = ask_coordinator(coordinators, self._group, request, Deadline(timeout_s, whole=lifetime), _NOT_CURRENT)
        if joined.error_code:
            return int(joined.error_code)
        self._member_id, assignments = joined.member_id, {}
        if joined.leader == joined.member_id and not joined.skip_assignment:
            assignments = self._assign(coordinators.cluster, joined.members, Deadline(_FENCE_S, whole=lifetime))
        sync = sync_request(self._member(joined.generation_id), membership, assignments)
        synced = ask_coordinator(coordinators, self._group, sync, Deadline(timeout_s, whole=lifetime), _NOT_CURRENT)
        if not synced.error_code:
            slot, members = self._parse(bytes(synced.assignment))
            self.assignment = SlotAssignment(self.instance, self._member_id, joined.generation_id, slot, members)
            self._on_change()
        return int(synced.error_code)

    def _assign(self, cluster: Cluster, members: Iterable[Any], deadline: Deadline) -> dict[str, bytes]:
        ordered = sorted((member.group_instance_id or member.member_id, member.member_id) for member in members)
        if fence_slots(cluster, self._mirror, deadline).definition is None:
            raise OperationFailed(
                f"the stored definition of mirror {self._mirror} is not visible on the target cluster yet"
            )
        ControlWriter(cluster, self._mirror).write_slots(range(min(len(ordered), MAX_SLOTS)), deadline)
        instances = [instance for instance, _ in ordered]
        return {
            member_id: json.dumps({"slot": slot if slot < MAX_SLOTS else None, "members": instances}).encode()
            for slot, (_, member_id) in enumerate(ordered)
        }

    def _parse(self, assignment: bytes) -> tuple[int | None, tuple[str, ...]]:
        try:
            fields = json.loads(assignment)
            return fields["slot"], tuple(fields["members"])
        except ValueError, KeyError, TypeError:
            message = f"this mirror instance cannot parse its assignment from group {self._group}"
            raise OperationFailed(message) from None
