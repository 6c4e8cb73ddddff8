"""One run of a playbook on a cluster at a time, whoever runs it: the cluster itself keeps the owner.

Theory of operation
-------------------
The owner is the member of a consumer group that reads nothing. Members of a group must have a protocol in common, and
every owner has one of its own, so the coordinator refuses a second one at once. When an owner has died, the coordinator
takes it out once its session is over.

The protocol's name is that of the user, the machine and the journal, and so is the member's static id (KIP-345). A run
on the same journal takes the place of a dead one immediately; `cluster_lock` has made sure that it is dead.

A thread with connections of its own keeps the session alive. A coordinator that fails over or restarts is waited for.
"""

from __future__ import annotations

import os
import re
import threading
import zlib
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from logctl.admin.changes.journal import written_by
from logctl.admin.contexts.session import Session, session_with
from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP
from logctl.client.consuming.group_member import ClassicMembership, GroupMember, GroupOccupied, first_member
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Backoff, Deadline
from logctl.common.errors import Declined, LogctlError
from logctl.wire import errors

GROUP: Final = PLAYBOOK_LOCK_GROUP
_GROUPS_TOPIC: Final = "__consumer_offsets"
_PROTOCOL_TYPE: Final = "logctl"
_TIMEOUT_S: Final = 20.0
_NOT_EXCLUDED: Final = "the playbook runs without the lock against concurrent playbook runs by other operators"
_NO_GROUPS: Final = (
    f"{_NOT_EXCLUDED}, because the lock is a consumer group and {_GROUPS_TOPIC} does not exist yet; "
    f"to create that topic, run `logctl group reset {GROUP} --topic TOPIC --to-latest` with any topic"
)


def owner_name(folder: Path) -> str:
    """Of this user on this machine with this journal: letters, digits, '.', '_' and '-'."""
    who = re.sub(r"[^\w.-]+", "-", written_by()["by"].partition(" ")[0].replace("@", "-at-"), flags=re.ASCII)
    return f"{who[:180]}-{zlib.crc32(os.fsencode(folder.absolute())):08x}"


@contextmanager
def held_by_group(session: Session, owner: str) -> Iterator[None]:
    """Hold the cluster. Raises Declined, naming the owner, while another one has it. Where the cluster does not let us
    join a group, runs on other machines are not excluded, which is warned about. So it is where there was never a
    group: joining the first one would create the topic with the groups' positions, which no plan shows."""
    found = session.cluster.refresh(session.deadline, (_GROUPS_TOPIC,)).topics
    if all(one.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION for one in found):
        session.front_end.warn(_NO_GROUPS)
        yield
        return
    with session_with(session.connection_settings, session.target, _TIMEOUT_S) as own:
        lock = _GroupLock(own, owner, session.deadline.cancel)
        try:
            lock.acquire(Coordinators(session.cluster))
        except Declined:
            raise
        except LogctlError as error:
            session.front_end.warn(f"{_NOT_EXCLUDED}: {error.message}")
        try:
            yield
        finally:
            lock.release()


class _GroupLock:
    """`on_lost` is called when this owner's session has expired and another owner has taken the lock."""

    def __init__(self, session: Session, owner: str, on_lost: Callable[[], None]) -> None:
        membership = ClassicMembership(_PROTOCOL_TYPE, protocol_name=owner, instance_id=owner)
        self._member = GroupMember(Coordinators(session.cluster), GROUP, membership)
        self._owner = owner
        self._on_lost = on_lost
        self._lifetime = session.deadline
        self._refused: LogctlError | None = None
        self._thread = threading.Thread(target=self._hold, name="playbook lock", daemon=True)

    def acquire(self, coordinators: Coordinators) -> None:
        """Returns once the coordinator lists the member, which is seconds before it answers JoinGroup. `coordinators`:
        of the caller's thread. Raises Declined, and LogctlError where the group cannot be joined."""
        deadline, backoff = Deadline(_TIMEOUT_S, whole=self._lifetime), Backoff()
        owner = first_member(coordinators, GROUP, deadline)
        if owner and owner != self._owner:
            raise _taken(owner)
        self._thread.start()
        while self._refused is None and not deadline.expired:
            if first_member(coordinators, GROUP, deadline) == self._owner:
                break
            backoff.pause(deadline)
        if self._refused is not None:
            raise self._refused

    def release(self) -> None:
        """Best effort, since the session expires by itself."""
        self._lifetime.cancel()
        if self._thread.ident is None:
            return
        self._thread.join()
        if not isinstance(self._refused, Declined):
            with suppress(LogctlError):
                self._member.leave(Deadline(_TIMEOUT_S))

    def _hold(self) -> None:
        try:
            self._member.join(Deadline(_TIMEOUT_S, whole=self._lifetime))
        except LogctlError as error:
            self._refused = _taken(error.member) if isinstance(error, GroupOccupied) else error
            return
        try:
            self._member.keep_alive(self._lifetime, _TIMEOUT_S)
        except GroupOccupied:
            self._on_lost()


def _taken(owner: str) -> Declined:
    return Declined(
        f"a playbook is running on this cluster already, started by {owner or 'another operator'}",
        "wait for the running playbook to finish; the lock of a crashed playbook run expires after 30 seconds",
    )
