"""Share sessions: for each member of a share group, the partitions that it fetches from this node.

Epoch 0 opens a session, -1 closes it, and every other request carries the next epoch. A session ends with the
connection on which it was opened.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.wire import errors
from logctl.wire.errors import WireError

OPENING_EPOCH: Final = 0
CLOSING_EPOCH: Final = -1
_LAST_EPOCH: Final = 2**31 - 1

PartitionId = tuple[bytes, int]
"""A topic id and a partition number."""


class ShareSession:
    """`partitions` are in the order in which they are served, each with whether the next response must name it even
    without records. `epoch` is that of the next request. `topic_ids` are the topics that a fetch has found."""

    __slots__ = ("connection_id", "epoch", "group_id", "is_closed", "member_id", "partitions", "topic_ids")

    def __init__(self, group_id: str, member_id: str, connection_id: int) -> None:
        self.group_id = group_id
        self.member_id = member_id
        self.connection_id = connection_id
        self.epoch = 1
        self.is_closed = False
        self.partitions: dict[PartitionId, bool] = {}
        self.topic_ids: set[bytes] = set()


class ShareSessions:
    """All share sessions of a node."""

    def __init__(self) -> None:
        self._by_member: dict[tuple[str, str], ShareSession] = {}
        self._by_connection: dict[int, dict[ShareSession, None]] = {}

    def __len__(self) -> int:
        return len(self._by_member)

    def __iter__(self) -> Iterator[ShareSession]:
        return iter(self._by_member.values())

    def open(self, group_id: str, member_id: str, connection_id: int, limit: int) -> ShareSession | None:
        """A new session, in place of the member's earlier one, whose locks stay. None: `limit` is reached."""
        if (earlier := self._by_member.get((group_id, member_id))) is not None:
            self.close(earlier)
        if len(self) >= limit:
            return None
        session = self._by_member[group_id, member_id] = ShareSession(group_id, member_id, connection_id)
        self._by_connection.setdefault(connection_id, {})[session] = None
        return session

    def resume(self, group_id: str, member_id: str, epoch: int) -> ShareSession:
        """The session of a request that does not open one; counts its epoch up. Raises WireError."""
        session = self._by_member.get((group_id, member_id))
        if epoch == OPENING_EPOCH:
            raise WireError(errors.INVALID_SHARE_SESSION_EPOCH)
        if session is None:
            raise WireError(errors.SHARE_SESSION_NOT_FOUND)
        if epoch != CLOSING_EPOCH:
            if epoch != session.epoch:
                raise WireError(errors.INVALID_SHARE_SESSION_EPOCH)
            session.epoch = epoch % _LAST_EPOCH + 1
        return session

    def close(self, session: ShareSession) -> None:
        session.is_closed = True
        del self._by_member[session.group_id, session.member_id]
        neighbours = self._by_connection[session.connection_id]
        del neighbours[session]
        if not neighbours:
            del self._by_connection[session.connection_id]

    def of_connection(self, connection_id: int) -> list[ShareSession]:
        return list(self._by_connection.get(connection_id, ()))

    def clear(self) -> None:
        for session in list(self._by_member.values()):
            self.close(session)
