"""The changes that histories and causes use, and the states that a watch stores for later comparisons."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.past_changes.model import ClusterChange

_PATIENCE_S: Final = 10.0
_STORE_EVERY_S: Final = 300.0
_QUOTAS_EVERY_S: Final = 60.0


def recent_changes(session: Session, kinds: Collection[str] | None = ("quota", "acl")) -> Iterator[ClusterChange]:
    """Yield the known changes, the oldest first, or none if they cannot be read in a part of the time left. Without the
    metadata log, only these kinds are compared anew; None stands for all."""
    from logctl.admin.past_changes.model import KINDS
    from logctl.admin.past_changes.sources import read_cluster

    with suppress(LogctlError):
        deadline = session.deadline.at_most(min(_PATIENCE_S, session.deadline.left_s / 2))
        yield from read_cluster(session, deadline, kinds or KINDS).history.changes


class ChangeWatch:
    """Reads the changes for the rounds of health, no more often than they are needed."""

    def __init__(self) -> None:
        self._quotas: list[ClusterChange] = []
        self._read_s = self._stored_s = -math.inf
        self._rounds = 0

    def quota_changes(self, session: Session, now_s: float, *, are_needed: bool) -> list[ClusterChange]:
        """Return the changes of quotas. From its second round on, a watch also stores the whole state now and then."""
        self._rounds += 1
        stores = session.watched and self._rounds > 1 and now_s - self._stored_s >= _STORE_EVERY_S
        if stores or (are_needed and now_s - self._read_s >= _QUOTAS_EVERY_S):
            self._read_s, self._stored_s = now_s, now_s if stores else self._stored_s
            changes = recent_changes(session, None if stores else ("quota",))
            self._quotas = [change for change in changes if change.kind == "quota"]
        if not are_needed:
            self._read_s = -math.inf
        return self._quotas
