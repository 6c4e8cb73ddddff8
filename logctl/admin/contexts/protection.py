"""Finds the contexts whose guard, masks, backup store and rules apply to a cluster, however a command names it.

A command that uses a context of its cluster gets only that context's protection. Any other command gets the protection
of all saved contexts of the cluster: the highest guard, all masks, any backup store and all rules.

A context belongs to a cluster by its cluster id. If the context has no id, or the cluster has not answered, the
context belongs to the cluster if they have an address in common on the same route.

Every change and every read of records imports this module. The contexts file is parsed only if it has the name of a
protecting field. A guard and rules cause no request, because a change has the cluster's id from its plan.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts import contexts
from logctl.admin.contexts.contexts import GUARDS, Context
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings, address_in, of_context
from logctl.client.connection.client import parse_addresses
from logctl.client.connection.link import Address
from logctl.common.errors import DeadlineExceeded, Unreachable, UsageError
from logctl.common.system.folders import NoHome

if TYPE_CHECKING:
    from logctl.admin.contexts.properties import Given

MASK_PROPERTY: Final = "logctl.mask"
_ASK_S: Final = 10.0


class _Kind(NamedTuple):
    """A kind of protection. `words`: a contexts file without any of these has no such protection."""

    words: tuple[bytes, ...]
    is_in: Callable[[Context], object]


class ReachedCluster(NamedTuple):
    """What is known of a cluster. `route`: the options of the route on which the addresses are dialled."""

    cluster_id: str | None
    addresses: Collection[Address]
    route: str = ""


def masks_in(context: Context) -> list[Given]:
    """Return the context's masking properties, without those of a properties file that cannot be read."""
    from logctl.admin.contexts.properties import from_mapping

    try:
        given = of_context(context)[0]
    except UsageError:
        given = from_mapping(context.properties, f"context {context.name}")[0]
    return [one for one in given if one.name == MASK_PROPERTY and one.value]


_GUARD: Final = _Kind((b"guard",), lambda context: context.guard != "none")
_MASKS: Final = _Kind((MASK_PROPERTY.encode(), b"command_config", b"nodes"), masks_in)
_STORE: Final = _Kind((b"backup_store",), lambda context: context.backup_store)
_RULES: Final = _Kind((b"rules",), lambda context: context.rules)


def guarding_context(
    target: ClusterTarget, settings: ConnectionSettings, cluster_id: str | None = None
) -> Context | None:
    """Return the context with the highest guard that applies, if any. Raises UsageError for a broken contexts file."""
    return _highest(_applying(_GUARD, target, settings, cluster_id))


def guarding_context_of(cluster: ReachedCluster) -> Context | None:
    """Return the saved context with the highest guard for a cluster to which no connection is made, if any. Raises
    UsageError for a broken contexts file."""
    return _highest([context for context in _saved(_GUARD) if _is_of(context, cluster)])


def is_read_only(target: ClusterTarget, settings: ConnectionSettings) -> bool:
    """Return whether a guard refuses every change. A broken contexts file with guards does so too."""
    try:
        context = guarding_context(target, settings)
    except UsageError:
        return True
    return context is not None and context.guard == "read-only"


def ruling_contexts(target: ClusterTarget, settings: ConnectionSettings, cluster_id: str | None) -> list[Context]:
    """Return the contexts whose rules apply. Raises UsageError for a broken contexts file."""
    return _applying(_RULES, target, settings, cluster_id)


def backup_stores(target: ClusterTarget, settings: ConnectionSettings) -> dict[str, str]:
    """Return the stores that apply, each with the name of its context. LOGCTL_BACKUP_STORE replaces them, and has no
    name; an empty variable gives the store ''. Raises UsageError for a broken contexts file."""
    if settings.skips_backups:
        return {}
    if settings.named_store is not None:
        return {settings.named_store: ""}
    stores: dict[str, str] = {}
    for context in _applying(_STORE, target, settings):
        url = context.backup_store or ""
        if not any(_is_same_store(url, other) for other in stores):
            stores[url] = context.name
    return stores


def _is_same_store(first: str, second: str) -> bool:
    from logctl.tier.location import url_of

    return url_of(first).rstrip("/") == url_of(second).rstrip("/")


def identify_for_stores(target: ClusterTarget, settings: ConnectionSettings) -> None:
    """Ask the cluster for its id if the stores depend on it. A store must stay usable while its cluster is down."""
    if settings.named_store is None and _needs_metadata(_STORE, target, settings):
        with suppress(DeadlineExceeded, Unreachable):
            _ask_cluster(settings)


def only_backup_store(target: ClusterTarget, settings: ConnectionSettings) -> str | None:
    """Return the store that applies; None if there is none, or if contexts name different stores."""
    stores = backup_stores(target, settings)
    return next(iter(stores)) if len(stores) == 1 else None


def masks_need_metadata(target: ClusterTarget, settings: ConnectionSettings) -> bool:
    """Return whether the masks depend on the id of a cluster that has not answered yet."""
    return _needs_metadata(_MASKS, target, settings)


def _needs_metadata(kind: _Kind, target: ClusterTarget, settings: ConnectionSettings) -> bool:
    has_answered = any(
        known is not None and known.brokers for known in (settings.session_cluster, settings.expected_cluster)
    )
    return bool(settings.addresses) and not has_answered and bool(_others(kind, target, settings))


def masking_contexts(target: ClusterTarget, settings: ConnectionSettings) -> list[Context]:
    """Return the contexts, other than the one in force, whose masks apply. Raises UsageError for a broken contexts
    file, and the errors of a request if the cluster must be asked for its id."""
    if masks_need_metadata(target, settings):
        _ask_cluster(settings)
    return [context for context in _applying(_MASKS, target, settings) if context is not settings.context]


def _ask_cluster(settings: ConnectionSettings) -> None:
    from logctl.client.deadline import Deadline
    from logctl.client.routing import Cluster

    if settings.session_cluster is not None:
        settings.session_cluster.refresh(Deadline(_ASK_S))
    else:
        with settings.client() as client:
            Cluster(client).refresh(Deadline(_ASK_S))


def _highest(guarded: Sequence[Context]) -> Context | None:
    return max(guarded, key=lambda context: GUARDS.index(context.guard), default=None)


def _applying(
    kind: _Kind, target: ClusterTarget, settings: ConnectionSettings, cluster_id: str | None = None
) -> list[Context]:
    """Return the contexts with this kind of protection that apply, the context in force first."""
    own = settings.context
    found = [own] if own is not None and kind.is_in(own) else []
    if others := _others(kind, target, settings):
        cluster = _reached(settings, cluster_id)
        if own is None or not _is_of(own, cluster):
            found += [context for context in others if _is_of(context, cluster)]
    return found


def _others(kind: _Kind, target: ClusterTarget, settings: ConnectionSettings) -> list[Context]:
    """Return the saved contexts that may apply: none if the context in force has given the address."""
    own = settings.context
    if target.is_temporary or (own is not None and not settings.replaces_address):
        return []
    return [context for context in _saved(kind) if own is None or context.name != own.name]


def _saved(kind: _Kind) -> list[Context]:
    try:
        place = contexts.path()
        data = place.read_bytes().replace(b"\0", b"")  # the file may be UTF-16
    except NoHome, OSError:
        return []
    return list(filter(kind.is_in, _parsed(place, data))) if any(word in data for word in kind.words) else []


@lru_cache(maxsize=1)
def _parsed(place: Path, data: bytes) -> tuple[Context, ...]:
    """Return the saved contexts. The arguments are the key of the cache: the dashboard asks at every repaint."""
    return tuple(contexts.load().contexts.values())


def _reached(settings: ConnectionSettings, cluster_id: str | None) -> ReachedCluster:
    addresses = [*settings.addresses]
    for known in (settings.session_cluster, settings.expected_cluster):
        if known is not None:
            cluster_id = cluster_id or known.cluster_id
            addresses += [broker.address for broker in known.brokers.values()]
    return ReachedCluster(cluster_id, addresses, settings.route_options)


def _is_of(context: Context, cluster: ReachedCluster) -> bool:
    if context.cluster_id and cluster.cluster_id:
        return context.cluster_id == cluster.cluster_id
    if context.route_options != cluster.route:
        return False  # its addresses are those of another network
    return not {*map(_canonical, cluster.addresses)}.isdisjoint(map(_canonical, _addresses(context)))


def _addresses(context: Context) -> list[Address]:
    try:
        return parse_addresses(context.bootstrap_servers or address_in(of_context(context)[0]))
    except UsageError:
        return []


def _canonical(address: Address) -> tuple[str, int]:
    return "localhost" if address.host in ("127.0.0.1", "::1") else address.host.lower(), address.port
