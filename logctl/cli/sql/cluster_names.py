"""The names that the SQL prompt completes, read from the cluster when Tab asks for them."""

from __future__ import annotations

import threading
from collections.abc import Callable, Sequence
from typing import Any, Final, cast

from logctl.admin.contexts.session import Session, session_with
from logctl.common.errors import LogctlError
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.model.continuous.plan import SqlRelation

_TIMEOUT_S: Final = 3.0


class ClusterSqlNames:
    """Names are kept until `forget`. A failure gives no names: the statement itself will report it."""

    def __init__(self, session: Session, options: SqlOptions) -> None:
        self._session = session
        self._options = SqlOptions(masks=options.masks)
        self._kept: dict[str, Sequence[Any]] = {}
        self._lock = threading.Lock()

    def forget(self) -> None:
        self._kept = {}

    def topics(self) -> Sequence[str]:
        return self._read("topics", _topics)

    def relations(self) -> Sequence[tuple[str, str]]:
        return sorted((relation.name, relation.kind.lower()) for relation in self._declared())

    def columns(self, name: str) -> Sequence[tuple[str, str]]:
        from logctl.services.sql.admin.adhoc.query import columns_of

        declared = {relation.name: relation for relation in self._declared()}
        if (relation := declared.get(name) or declared.get(name.upper())) is not None:
            window = ("WINDOWSTART", "WINDOWEND") if relation.is_windowed else ()
            own = [(column.name, column.type) for column in relation.columns]
            return [*own, *((column, "BIGINT") for column in ("ROWTIME", *window))]
        if name not in self.topics():
            return ()
        columns = self._read(f"columns of {name}", lambda session: columns_of(session, name, self._options))
        return [(column.name, column.type) for column in columns]

    def _declared(self) -> Sequence[SqlRelation]:
        return self._read("relations", _relations)

    def _read[Entry](self, key: str, read: Callable[[Session], Sequence[Entry]]) -> Sequence[Entry]:
        kept, first = self._kept, self._session
        with self._lock:
            if key not in kept:
                try:
                    with session_with(first.connection_settings, first.target, _TIMEOUT_S) as session:
                        kept[key] = read(session)
                except LogctlError:
                    kept[key] = ()
        return cast("Sequence[Entry]", kept[key])


def _topics(session: Session) -> list[str]:
    return sorted(topic.name for topic in session.cluster.refresh(session.deadline, None).topics)


def _relations(session: Session) -> list[SqlRelation]:
    return list(read_definitions(session.cluster, session.deadline).relations.values())
