"""Allows one playbook run on a cluster at a time, across machines, through a lease in the cluster."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP
from logctl.admin.journal.lease import leased
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.journal.team_topics import LEASE_S
from logctl.client.consuming.group_member import GroupOccupied
from logctl.common.errors import Declined, LogctlError
from logctl.wire import errors

GROUP: Final = PLAYBOOK_LOCK_GROUP
_GROUPS_TOPIC: Final = "__consumer_offsets"
_TIMEOUT_S: Final = 20.0
_NOT_EXCLUDED: Final = "the playbook runs without the lock against concurrent playbook runs by other operators"
_NO_GROUPS: Final = (
    f"{_NOT_EXCLUDED}, because the lock is a consumer group and {_GROUPS_TOPIC} does not exist yet; "
    f"to create that topic, run `logctl group reset {GROUP} --topic TOPIC --to-latest` with any topic"
)


@contextmanager
def held_by_group(session: Session, owner: str) -> Iterator[None]:
    """Hold the cluster. Raises Declined, naming the owner, while another one has it. Where the cluster does not let us
    join a group, runs on other machines are not excluded, which is warned about. So it is where there was never a
    group: joining the first one would create the topic with the groups' positions, which no plan shows. On a
    shared cluster every change joins a group anyway."""
    found = session.cluster.refresh(session.deadline, (_GROUPS_TOPIC,)).topics
    if all(one.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION for one in found) and not is_shared(session.cluster):
        session.front_end.warn(_NO_GROUPS)
        yield
        return
    with ExitStack() as stack:
        try:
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
