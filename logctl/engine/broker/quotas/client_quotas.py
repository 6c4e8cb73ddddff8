"""The limits of clients and addresses, as the cluster's metadata has them, and what was used of them on this node.

Theory of operation
-------------------
There is a `QuotaTable` for each kind of limit. `ClientQuotas` has it in an attribute, which is None while no client has
such a limit: that is all a request costs then. A table remembers for each client which usage its requests are counted
in; that is resolved again after a change of the quotas, and what was used before still counts.

The broker counts, and reports for how long a client has to pause. The response leaves at once with that time in it, and
the server reads nothing more from the connection until then (KIP-219).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.quotas.mutation_usage import MutationUsage
from logctl.engine.broker.quotas.usage import QuotaUsage
from logctl.security.quotas import Names, QuotaEntity, address, client, counted_together, matches, normalized, user_of
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import NodeSettings
    from logctl.engine.broker.request import Peer, Request
    from logctl.engine.controller.decision import Controller

_TIDY_FROM: Final = 1000
_REFUSED_FROM: Final = {19: 6, 20: 5, 37: 3}
"""The versions of CreateTopics, DeleteTopics and CreatePartitions that can be answered THROTTLING_QUOTA_EXCEEDED."""
Quotas = Mapping[QuotaEntity, Mapping[str, float]]


class QuotaTable[Usage: QuotaUsage]:
    """One kind of limit: `key` is its name in Apache Kafka."""

    def __init__(self, key: str, usage_type: type[Usage], samples: int, sample_ms: int) -> None:
        self.key = key
        self._usage_type = usage_type
        self._samples = samples
        self._sample_ms = sample_ms
        self._quotas: Quotas = {}
        self._usages: dict[QuotaEntity, Usage] = {}
        self._known: dict[tuple[str, str | None], Usage | None] = {}
        self._tidy_at = _TIDY_FROM

    def configure(self, quotas: Quotas) -> bool:
        """These quotas hold from now on; whether any client has this limit."""
        self._quotas = {normalized(entity): limits for entity, limits in quotas.items() if self.key in limits}
        self._known.clear()
        if not self._quotas:
            self._usages.clear()
        return bool(self._quotas)

    def usage(self, peer: Peer, client_id: str | None, now_ms: int) -> Usage | None:
        """Where the requests of this client are counted; None when it has no limit."""
        key = peer.principal, client_id
        try:
            return self._known[key]
        except KeyError:
            return self._resolve(key, client(user_of(peer.principal), client_id or ""), now_ms)

    def usage_of_address(self, host: str, now_ms: int) -> Usage | None:
        """Where the connections from an address are counted."""
        key = host, None
        return self._known[key] if key in self._known else self._resolve(key, address(host), now_ms)

    def used(self, names: Names) -> Usage | None:
        """What these names have used, with all that share their limit."""
        found = matches(self._quotas, self.key, names)
        return self._usages.get(counted_together(found[0].entity, names)) if found else None

    def usages(self) -> list[tuple[QuotaEntity, Usage]]:
        """Each client, or set of clients that share a limit, with its use."""
        return list(self._usages.items())

    def _resolve(self, key: tuple[str, str | None], names: Names, now_ms: int) -> Usage | None:
        if len(self._known) + len(self._usages) >= self._tidy_at:
            self._tidy(now_ms)
        found = matches(self._quotas, self.key, names)
        self._known[key] = self._shared(counted_together(found[0].entity, names), found[0].limit) if found else None
        return self._known[key]

    def _shared(self, entity: QuotaEntity, limit: float) -> Usage:
        usage = self._usages.get(entity)
        if usage is None:
            usage = self._usages[entity] = self._usage_type(limit, self._samples, self._sample_ms)
        elif usage.limit != limit:
            usage.change_limit(limit)
        return usage

    def _tidy(self, now_ms: int) -> None:
        """Forget clients that are quiet: their names are theirs to choose, so there may be any number."""
        self._usages = {entity: usage for entity, usage in self._usages.items() if not usage.is_idle(now_ms)}
        kept = set(map(id, self._usages.values()))
        self._known = {key: usage for key, usage in self._known.items() if id(usage) in kept}
        self._tidy_at = max(_TIDY_FROM, 2 * (len(self._known) + len(self._usages)))


class ClientQuotas:
    """All limits. A table is None while no client has its limit."""

    def __init__(self, settings: NodeSettings) -> None:
        window = settings.integer("quota.window.num"), settings.integer("quota.window.size.seconds") * 1000
        of_controller = "controller.quota.window.num", "controller.quota.window.size.seconds"
        mutation_window = settings.integer(of_controller[0]), settings.integer(of_controller[1]) * 1000
        self._produce = QuotaTable("producer_byte_rate", QuotaUsage, *window)
        self._fetch = QuotaTable("consumer_byte_rate", QuotaUsage, *window)
        self._time = QuotaTable("request_percentage", QuotaUsage, *window)
        self._mutations = QuotaTable("controller_mutation_rate", MutationUsage, *mutation_window)
        self._connections = QuotaTable("connection_creation_rate", QuotaUsage, *window)
        self.produce: QuotaTable[QuotaUsage] | None = None
        self.fetch: QuotaTable[QuotaUsage] | None = None
        self.time: QuotaTable[QuotaUsage] | None = None
        self.mutations: QuotaTable[MutationUsage] | None = None
        self.connections: QuotaTable[QuotaUsage] | None = None
        self.time_pause_max_ms = window[1]

    def configure(self, quotas: Quotas) -> None:
        """The quotas of the cluster have changed."""
        self.produce = self._produce if self._produce.configure(quotas) else None
        self.fetch = self._fetch if self._fetch.configure(quotas) else None
        self.time = self._time if self._time.configure(quotas) else None
        self.mutations = self._mutations if self._mutations.configure(quotas) else None
        self.connections = self._connections if self._connections.configure(quotas) else None

    def used(self, names: Names) -> Iterator[tuple[str, QuotaUsage]]:
        """The limits of which a client or an address has used something."""
        for table in (self._produce, self._fetch, self._time, self._mutations, self._connections):
            usage = table.used(names)
            if usage is not None:
                yield table.key, usage

    def count_produced(self, request: Request[Any], now_ms: int) -> None:
        """Count a produce request, and note in it how long its client has to pause."""
        usage = None if self.produce is None else self.produce.usage(request.peer, request.client_id, now_ms)
        if usage is not None:
            request.throttle_ms = usage.record(request.size, now_ms)
            usage.note_pause(request.throttle_ms, now_ms)

    def of_fetch(self, request: Request[Any], now_ms: int) -> QuotaUsage | None:
        """Where the answer to a fetch is counted. Replicas are copied under limits of their own."""
        if self.fetch is None or request.from_node:
            return None
        return self.fetch.usage(request.peer, request.client_id, now_ms)

    def counting(self, controller: Controller, request: Request[Any]) -> Controller:
        """The controller for a decision that counts the partitions which this request creates or deletes (KIP-599).

        Above its limit a client gets THROTTLING_QUOTA_EXCEEDED; one that does not know the error has to pause.
        """
        peer, table = request.peer, self.mutations
        if table is None or request.from_node:
            return controller
        usage = table.usage(peer, request.client_id, request.received_ms)
        if usage is None or getattr(request.body, "validate_only", False):
            return controller
        is_strict = request.version >= _REFUSED_FROM[request.api_key]

        def count(partitions: int) -> None:
            pause_ms = usage.take(partitions, request.received_ms, is_strict=is_strict)
            request.throttle_ms = max(request.throttle_ms, pause_ms)
            if pause_ms and is_strict:
                message = f"Exceeded controller_mutation_rate ({usage.limit:g} partitions/s); wait {pause_ms} ms"
                raise WireError(errors.THROTTLING_QUOTA_EXCEEDED, message)

        return controller._replace(count_partitions=count)

    def count_connection(self, host: str, now_ms: int) -> int:
        """Count a new connection, or answer for how long no more may come from its address, in ms."""
        usage = None if self.connections is None else self.connections.usage_of_address(host, now_ms)
        if usage is None:
            return 0
        pause_ms = usage.pause_ms(now_ms, 1)
        if not pause_ms:
            usage.record(1, now_ms)
        return pause_ms
