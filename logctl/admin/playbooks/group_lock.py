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
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final

from logctl.admin.changes.journal import written_by
from logctl.admin.contexts.session import Session, session_with
from logctl.client.coordinators import Coordinators, GroupResult
from logctl.client.deadline import Backoff, Deadline
from logctl.errors import Declined, LogctlError
from logctl.wire import errors
from logctl.wire.messages.describe_groups import DescribeGroupsRequest
from logctl.wire.messages.heartbeat import HeartbeatRequest
from logctl.wire.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from logctl.wire.messages.leave_group import LeaveGroupRequest, MemberIdentity
from logctl.wire.messages.sync_group import SyncGroupRequest, SyncGroupRequestAssignment
from logctl.wire.schema import Message

GROUP: Final = "logctl-playbooks"
_GROUPS_TOPIC: Final = "__consumer_offsets"
_KIND: Final = "logctl"
_SESSION_MS: Final = 30_000
_HEARTBEAT_S: Final = 5.0
_PATIENCE_S: Final = 20.0
_NOT_EXCLUDED: Final = "cannot lock this cluster against concurrent playbook runs by other operators"
_NO_GROUPS: Final = (
    f"{_NOT_EXCLUDED}, because the cluster has never had a consumer group; with any topic, `logctl group reset "
    f"{GROUP} --topic TOPIC --to-latest` creates a group"
)
_OURS: Final = (
    errors.INCONSISTENT_GROUP_PROTOCOL,
    errors.UNKNOWN_MEMBER_ID,
    errors.ILLEGAL_GENERATION,
    errors.REBALANCE_IN_PROGRESS,
)
"""Answers that mean something here; others are failures, or are asked for again."""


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
    with session_with(session.approach, session.target, _PATIENCE_S) as own:
        keeper = _Keeper(own, owner, session.deadline.cancel)
        try:
            keeper.start(Coordinators(session.cluster))
        except Declined:
            raise
        except LogctlError as error:
            session.front_end.warn(f"{_NOT_EXCLUDED}: {error.message}")
        try:
            yield
        finally:
            keeper.stop()


class _Keeper:
    """`lost` is called when another owner has taken the cluster, after this one was away for longer than a session."""

    def __init__(self, session: Session, owner: str, lost: Callable[[], None]) -> None:
        self._groups = Coordinators(session.cluster)
        self._owner = owner
        self._lost = lost
        self._member_id = ""
        self._generation = -1
        self._whole = session.deadline
        self._over = threading.Event()
        self._refused: LogctlError | None = None
        self._thread = threading.Thread(target=self._keep, name="playbook lock", daemon=True)

    def start(self, groups: Coordinators) -> None:
        """Returns once the coordinator has us, which is before it answers: it waits some seconds for further members.
        `groups`: of the caller's thread. Raises Declined, and LogctlError where the group cannot be joined."""
        patience, backoff = Deadline(_PATIENCE_S, whole=self._whole), Backoff()
        found = _owner(groups, patience)
        if found and found != self._owner:
            raise _taken(found)
        self._thread.start()
        while self._refused is None and not patience.expired and _owner(groups, patience) != self._owner:
            backoff.pause(patience)
        if self._refused is not None:
            raise self._refused

    def stop(self) -> None:
        """Let go of the cluster; best effort, since the session ends by itself."""
        self._over.set()
        self._whole.cancel()
        if self._thread.ident is None:
            return
        self._thread.join()
        if not isinstance(self._refused, Declined):
            try:
                self._leave(Deadline(_HEARTBEAT_S))
            except LogctlError:
                pass

    # -- the thread ----------------------------------------------------------------------------------------------------

    def _keep(self) -> None:
        try:
            self._join()
        except LogctlError as error:
            self._refused = error
            return
        while not self._over.wait(_HEARTBEAT_S):
            try:
                if self._beat() != errors.NONE:
                    self._join()
            except Declined:
                self._lost()
                return
            except LogctlError:
                continue  # the coordinator restarts, or another broker takes over

    def _join(self) -> None:
        """Raises Declined when another owner is in the group."""
        request = JoinGroupRequest(
            group_id=GROUP,
            session_timeout_ms=_SESSION_MS,
            rebalance_timeout_ms=_SESSION_MS,
            member_id=self._member_id,
            group_instance_id=self._owner,
            protocol_type=_KIND,
            protocols=[JoinGroupRequestProtocol(self._owner, b"")],
        )
        joined = self._ask(request, Deadline(_PATIENCE_S, whole=self._whole))
        if joined.error_code == errors.INCONSISTENT_GROUP_PROTOCOL:
            self._refuse_other()
        self._member_id = joined.member_id if joined.error_code == errors.NONE else ""
        if joined.error_code != errors.NONE:
            return  # the next heartbeat fails, and it joins again
        self._generation = joined.generation_id
        mine = SyncGroupRequestAssignment(self._member_id, b"")
        syncing = SyncGroupRequest(
            GROUP, self._generation, self._member_id, self._owner, _KIND, self._owner, assignments=[mine]
        )
        self._ask(syncing)

    def _refuse_other(self) -> None:
        """Raises Declined when another owner is in the group. A coordinator that took over too early may have kept us
        without our protocol: then we leave, and join anew with the next heartbeat."""
        owner = _owner(self._groups, Deadline(_HEARTBEAT_S, whole=self._whole))
        if owner not in ("", self._owner):
            raise _taken(owner)
        self._leave(Deadline(_HEARTBEAT_S, whole=self._whole))

    def _leave(self, deadline: Deadline) -> None:
        identity = MemberIdentity(member_id=self._member_id, group_instance_id=self._owner)
        self._ask(LeaveGroupRequest(group_id=GROUP, member_id=self._member_id, members=[identity]), deadline)

    def _beat(self) -> int:
        request = HeartbeatRequest(GROUP, self._generation, self._member_id, self._owner)
        code: int = self._ask(request).error_code
        return code

    def _ask(self, request: Message, deadline: Deadline | None = None) -> Any:
        return _asked(self._groups, request, deadline or Deadline(_HEARTBEAT_S, whole=self._whole))


def _asked(groups: Coordinators, request: Message, deadline: Deadline) -> Any:
    """The response of the group's coordinator. Raises what prevents it."""

    def read(asked: Message, response: Any) -> Iterator[GroupResult]:
        code = getattr(response, "error_code", errors.NONE)
        yield GroupResult(GROUP, errors.NONE if code in _OURS else code, None, response)

    answers = groups.ask([GROUP], lambda names: request, read, deadline)
    if GROUP in answers.failures:
        raise answers.failures[GROUP]
    return answers.found[GROUP]


def _owner(groups: Coordinators, deadline: Deadline) -> str:
    """The owner of the lock; empty without one."""
    [group] = _asked(groups, DescribeGroupsRequest(groups=[GROUP]), deadline).groups
    return next((one.group_instance_id or one.member_id for one in group.members), "")


def _taken(owner: str) -> Declined:
    return Declined(
        f"a playbook is running on this cluster already, by {owner or 'another run'}",
        "wait for that run to finish; the lock of a crashed run expires after 30 seconds",
    )
