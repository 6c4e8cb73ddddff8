"""Finds the sources of the rules that apply to a session. Every change imports this module, so it imports little."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.admin.contexts import contexts
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import address_in, of_context
from logctl.admin.journal.team_topics import RULES_TOPIC, TEAM_TOPICS, discover_in, team_topics
from logctl.client.connection.client import parse_addresses
from logctl.client.connection.link import Address
from logctl.common.errors import DeadlineExceeded, Unreachable, UsageError
from logctl.common.system.folders import NoHome, state_home

RULES_VARIABLE: Final = "LOGCTL_RULES"


def has_rules_topic(session: Session) -> bool:
    """Return whether the cluster has a topic with rules that the user may describe. Raises LogctlError."""
    cluster = session.cluster
    try:
        return RULES_TOPIC in team_topics(cluster)
    except DeadlineExceeded, Unreachable:  # a slow broker must not lift the rules
        return RULES_TOPIC in discover_in(cluster, cluster.refresh(session.deadline, TEAM_TOPICS))


def rules_copy(cluster_id: str | None) -> Path:
    """Return the path of this machine's copy of a cluster's rules. Raises NoHome."""
    name = "".join(sign if sign.isalnum() or sign == "-" else "_" for sign in cluster_id or "")
    return state_home() / f"rules-{name}.yaml"


def has_rules_copy(cluster_id: str | None) -> bool:
    with suppress(NoHome, OSError):
        return rules_copy(cluster_id).exists()
    return False


def drop_rules_copy(cluster_id: str | None) -> None:
    with suppress(NoHome, OSError):
        rules_copy(cluster_id).unlink()


def rules_files(session: Session, cluster_id: str | None) -> dict[str, str]:
    """Return the paths of the rules files that apply, by the context or variable that names each file."""
    files = {f"context {context.name}": context.rules_path for context in _ruling_contexts(session, cluster_id)}
    if RULES_VARIABLE in os.environ and not session.target.is_temporary:
        files[RULES_VARIABLE] = os.environ[RULES_VARIABLE]
    return files


def _ruling_contexts(session: Session, cluster_id: str | None) -> list[contexts.Context]:
    """Return the session's context if it has rules. For a session without a context, as with -b, return the saved
    contexts with rules for the same cluster. Raises UsageError for a broken contexts file that names rules."""
    if (context := session.connection_settings.context) is not None:
        return [context] if context.rules else []
    try:
        if session.target.is_temporary or b"rules" not in contexts.path().read_bytes().replace(b"\0", b""):
            return []
    except NoHome, OSError:
        return []
    saved = contexts.load().contexts.values()
    return [context for context in saved if context.rules and _is_same_cluster(context, session, cluster_id)]


def _is_same_cluster(context: contexts.Context, session: Session, cluster_id: str | None) -> bool:
    if context.cluster_id and cluster_id:
        return context.cluster_id == cluster_id
    if context.route_options:
        return False  # its addresses are those of another network
    reached = [*session.connection_settings.addresses, *(broker.address for broker in session.cluster.brokers.values())]
    return not {*map(_canonical, reached)}.isdisjoint(map(_canonical, _addresses(context)))


def _addresses(context: contexts.Context) -> list[Address]:
    try:
        return parse_addresses(context.bootstrap_servers or address_in(of_context(context)[0]))
    except UsageError:
        return []


def _canonical(address: Address) -> tuple[str, int]:
    return "localhost" if address.host in ("127.0.0.1", "::1") else address.host.lower(), address.port
