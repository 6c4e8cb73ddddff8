"""Which quota applies to a client: Apache Kafka's precedence, as pure functions for nodes and for the suite.

A limit can be set for a user, a client id, both together, and for the defaults of each. The most specific entity that
has the limit wins, users before client ids; the others have no effect. Each limit is looked up by itself, so a client
may be limited by one entity in what it produces and by another in what it fetches.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.wire.addresses import java_spelling

QuotaEntity = tuple[tuple[str, str | None], ...]
"""(kind, name) pairs in the order of their kinds; the name is None for the default."""

CLIENT_ID: Final = "client-id"
IP: Final = "ip"
USER: Final = "user"
ANONYMOUS: Final = "ANONYMOUS"
"""The user of a client that has not logged in."""

Names = Mapping[str, str]
"""The names of a client by their kinds, or the address of a connection."""


class QuotaMatch(NamedTuple):
    """An entity whose limit can apply to a client."""

    entity: QuotaEntity
    limit: float


def client(user: str, client_id: str) -> Names:
    """A client, for the functions below."""
    return {CLIENT_ID: client_id, USER: user}


def address(host: str) -> Names:
    """The address of a connection, for the functions below."""
    return {IP: java_spelling(host)}


def normalized(entity: QuotaEntity) -> QuotaEntity:
    """The entity with its address, if it has one, spelt as by `address`."""
    return tuple((kind, java_spelling(name) if kind == IP and name else name) for kind, name in entity)


def precedence(names: Names) -> tuple[QuotaEntity, ...]:
    """All entities that can limit this client or address; the first one that has the limit wins."""
    if IP in names:
        return ((IP, names[IP]),), ((IP, None),)
    clients = (CLIENT_ID, names[CLIENT_ID]), (CLIENT_ID, None)
    users = (USER, names[USER]), (USER, None)
    by_user = [(*of_client, of_user) for of_user in users for of_client in ((clients[0],), (clients[1],), ())]
    return (*by_user, (clients[0],), (clients[1],))


def matches(quotas: Mapping[QuotaEntity, Mapping[str, float]], key: str, names: Names) -> list[QuotaMatch]:
    """The entities whose limit `key` can apply to these names: the winner, and the others in their order. The
    entities of `quotas` must be `normalized`."""
    return [QuotaMatch(entity, quotas[entity][key]) for entity in precedence(names) if key in quotas.get(entity, ())]


def counted_together(entity: QuotaEntity, names: Names) -> QuotaEntity:
    """Which clients share the limit of `entity` with this one: the default user's limit, for example, holds for each
    user, with all of its client ids."""
    return tuple((kind, names[kind]) for kind, _ in entity)


def user_of(principal: str) -> str:
    """The name by which quotas know a principal: 'User:ann' is ann."""
    return principal.partition(":")[2]
