"""Finds the latest timestamp that a query's result topic accepts. The clock of this machine has no part in that."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import Final

from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.admin.transactions import describe_transactions
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.model.formats.decoding import LATEST_TIME_MS
from logctl.services.sql.server.commits import TIMEOUT_S

_TYPE: Final = "message.timestamp.type"
_LIMITS: Final = ("message.timestamp.after.max.ms", "message.timestamp.difference.max.ms")
"""The second applies in Apache Kafka 3 while the first is unlimited."""


class ResultTimeLimit:
    """The brokers' time is the start of the query's last transaction. So create the object just after a commit;
    `commit` makes another transaction.

    `assumes_default`: if the service may not describe the result topic, that topic is taken to have the cluster's
    default limit. Otherwise it is taken to have no limit."""

    def __init__(
        self, cluster: Cluster, query: QueryDefinition, commit: Callable[[], None], *, assumes_default: bool
    ) -> None:
        self._cluster = cluster
        self._query = query
        self._commit = commit
        self._assumes_default = assumes_default
        self._latest_ms = self._measure()

    def latest_ms(self, highest_ms: int) -> int:
        """Return the limit for times up to `highest_ms`. It is measured again before it excludes any time."""
        if highest_ms > self._latest_ms:
            self._commit()
            self._latest_ms = self._measure()
        return self._latest_ms

    def _measure(self) -> int:
        with suppress(AccessDenied, NotOffered):
            if (allowed_ms := self._allowed_ms()) is not None:
                described = describe_transactions(self._cluster, [self._query.group_id], Deadline(TIMEOUT_S))
                for error in described.failures.values():
                    raise error
                if (start_ms := described.transactions[0].start_ms) > 0:
                    return int(start_ms) + allowed_ms
        return LATEST_TIME_MS

    def _allowed_ms(self) -> int | None:
        """Return how far a timestamp may be ahead, or None if there is no limit."""
        try:
            settings = self._settings(self._query.sink.topic, _TYPE, *_LIMITS)
        except AccessDenied:
            settings = self._settings(DEFINITIONS_TOPIC, *_LIMITS) if self._assumes_default else {}
        if settings.get(_TYPE) == "LogAppendTime":
            return None
        limits_ms = (int(settings[name]) for name in _LIMITS if name in settings)
        return next((limit_ms for limit_ms in limits_ms if limit_ms < LATEST_TIME_MS), None)

    def _settings(self, topic: str, *names: str) -> dict[str, str]:
        configs = describe_settings(self._cluster, Entity("topic", topic), Deadline(TIMEOUT_S), names)
        return {config.name: config.value for config in configs if config.value is not None}
