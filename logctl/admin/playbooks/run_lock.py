"""Lets one playbook run at a time restart nodes or move replicas: a file excludes this machine's runs, and a lease all
others. Every other playbook runs without the lock, so that an emergency never waits."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import cache
from pathlib import Path
from typing import Final

from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP
from logctl.admin.journal.cluster_lock import only_run_on
from logctl.admin.journal.journal import owner_name
from logctl.admin.journal.lease import leased
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.journal.team_topics import LEASE_S
from logctl.admin.playbooks.events import Events, PlaybookSees
from logctl.admin.playbooks.model import ChangeStep, LoopStep, PlaybookStep, RemoteStep
from logctl.client.consuming.group_member import GroupOccupied
from logctl.client.deadline import Backoff
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, Declined, LogctlError
from logctl.wire import errors

GROUP: Final = PLAYBOOK_LOCK_GROUP
_GROUPS_TOPIC: Final = "__consumer_offsets"
_LOCKING_NOUNS: Final = ("cluster", "logdir", "node", "partition", "reassign")
_TIMEOUT_S: Final = 20.0
_NOT_EXCLUDED: Final = "the playbook runs without the lock against concurrent playbook runs by other operators"


def needs_lock(steps: tuple[PlaybookStep, ...]) -> bool:
    """Return whether any step, also in a loop or an `undo`, can stop a node, or move replicas, leaders or votes. Such a
    playbook holds the lock from its start and through its checks, because its steps rely on those checks."""
    return any(_restarts_or_moves(step) or needs_lock(step.undo or ()) for step in steps)


def _restarts_or_moves(step: PlaybookStep) -> bool:
    kind = step.kind
    if isinstance(kind, LoopStep):
        return needs_lock(kind.steps)
    if isinstance(kind, ChangeStep):
        return kind.noun in _LOCKING_NOUNS or "replicas.move" in find(kind.noun, kind.verb).actions.split()
    return isinstance(kind, RemoteStep) and kind.verb != "read"


class RunLock:
    """The lock of one run, which the run releases during a grace period. `folder` is the journal's folder. Unless
    `is_needed`, the lock is never taken."""

    def __init__(
        self, session: Session, cluster_id: str | None, folder: Path, playbook_name: str, *, is_needed: bool
    ) -> None:
        self._is_needed = is_needed
        self._session = session._replace(front_end=session.front_end._replace(warn=cache(session.front_end.warn)))
        self._cluster_id, self._folder, self._owner = cluster_id, folder, f"{playbook_name}, process {os.getpid()}"
        self._held: ExitStack | None = None

    def take(self) -> None:
        """Take the lock, unless this run holds the lock. Raises Declined while another run does."""
        if self._is_needed and self._held is None:
            self._session.deadline.renew()
            with ExitStack() as stack:
                stack.enter_context(only_run_on(self._cluster_id, self._folder, self._owner))
                stack.enter_context(held_by_group(self._session, owner_name(self._folder)))
                self._held = stack.pop_all()

    def wait_and_take(self, key: str) -> Events:
        """Take the lock once the run that holds the lock has finished. Raises Cancelled."""
        backoff, reported = Backoff(), ""
        while not self._session.deadline.cancelled:
            try:
                return self.take()
            except Declined as taken:
                if taken.message != reported:
                    reported = taken.message
                    yield PlaybookSees(key, f"waiting: {reported}")
            backoff.pause(self._session.deadline)
        raise Cancelled("the playbook run was cancelled while it waited for another run")

    def release(self) -> bool:
        """Release the lock, and return whether this run held the lock."""
        held, self._held = self._held, None
        if held is not None:
            held.close()
        return held is not None


@contextmanager
def held_by_group(session: Session, owner: str) -> Iterator[None]:
    """Hold the cluster. Raises Declined, naming the owner, while another one has it. Where the cluster does not let us
    join a group, runs on other machines are not excluded, which is warned about. So it is where there was never a
    group: joining the first one would create the topic with the groups' positions, which no plan shows. On a
    shared cluster every change joins a group anyway."""
    with ExitStack() as stack:
        try:
            found = session.cluster.refresh(session.deadline, (_GROUPS_TOPIC,)).topics
            is_absent = all(topic.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION for topic in found)
            if is_absent and not is_shared(session.cluster):
                session.front_end.warn(_no_groups())
            else:
                stack.enter_context(leased(session, GROUP, owner, LEASE_S, _TIMEOUT_S))
        except GroupOccupied as occupied:
            raise _taken(occupied.member) from None
        except LogctlError as error:
            session.front_end.warn(f"{_NOT_EXCLUDED}: {error.message}")
        yield


def _taken(owner: str) -> Declined:
    return Declined(
        f"a playbook is running on this cluster already, started by {owner or 'another operator'}",
        f"wait for the running playbook to finish; the lock of a crashed run expires after {LEASE_S:g} seconds",
    )


def _no_groups() -> str:
    return (
        f"{_NOT_EXCLUDED}, because the lock is a consumer group and {_GROUPS_TOPIC} does not exist yet; "
        f"to create that topic, run {Command(t'group reset {GROUP} --topic TOPIC --to-latest')} with any topic"
    )
