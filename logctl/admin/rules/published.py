"""Reads the rules that a cluster keeps, and keeps a copy of them on this machine for outages."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from logctl.admin.changes.documents import documents_in
from logctl.admin.journal.tables import table_of
from logctl.admin.journal.team_topics import RULES, RULES_TOPIC
from logctl.admin.rules.applicable import rules_copy
from logctl.admin.rules.rules_file import ProtectedResources, SiteRules, rules_in
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError

DOCUMENT: Final = "rules"
SOURCE: Final = "the cluster's rules"
_PUBLISH: Final = Command("audit share --rules FILE")
_OWN_TOPIC: Final = ProtectedResources(
    {"topic": [RULES_TOPIC]},
    True,
    "The topic holds the rules; `audit unshare --rules-only` removes them.",
    SOURCE,
)


def published_text(cluster: Cluster) -> str | None:
    """Return the text of the rules; None if their topic, which must exist, has none. Raises LogctlError."""
    table = table_of(cluster, RULES)
    if error := table.refresh(cluster):
        raise error
    text = (table.document(DOCUMENT) or {}).get("text")
    return text.encode(errors="replace").decode() if isinstance(text, str) else None


def parsed_rules(text: str, source: str = SOURCE, *, checks_types: bool = False) -> SiteRules:
    """Return the rules of a text, with the protection of their topic. Raises UsageError."""
    rules = rules_in(documents_in(text, source), source, checks_types=checks_types)
    return rules._replace(protected=[*rules.protected, _OWN_TOPIC])


def published_rules(cluster: Cluster) -> SiteRules | None:
    """Return the rules of a cluster that has their topic; None if the topic is a copy of another cluster's. Raises
    OperationFailed if the rules are unknown."""
    try:
        text = published_text(cluster)
    except LogctlError as error:
        reason = f"this user lacks Read on topic {RULES_TOPIC}" if isinstance(error, AccessDenied) else error.message
        failure = f"{SOURCE} cannot be read ({reason})"
        if (rules := last_read_rules(cluster.cluster_id)) is None:
            raise OperationFailed(failure) from error
        cluster.warn_operator(f"{failure}; the rules that this machine read last apply")
        return rules
    if text is None:
        table = table_of(cluster, RULES)
        if table.has_copies and not table.names():
            return None
        raise OperationFailed(f"{SOURCE} are missing from topic {RULES_TOPIC}; {_PUBLISH} replaces the rules")
    try:
        rules = parsed_rules(text)
    except UsageError as error:
        raise OperationFailed(
            f"the published rules are invalid ({error.message}); {_PUBLISH} replaces the rules"
        ) from error
    keep_copy(cluster.cluster_id, text)
    return rules


def last_read_rules(cluster_id: str | None) -> SiteRules | None:
    """Return the rules in this machine's copy, if there is a usable copy."""
    with suppress(LogctlError, OSError, ValueError):
        return parsed_rules(rules_copy(cluster_id).read_text("utf-8"), f"this machine's copy of {SOURCE}")
    return None


def keep_copy(cluster_id: str | None, text: str) -> None:
    """Store the text as this machine's copy of the cluster's rules, unless the home cannot be written."""
    with suppress(LogctlError, OSError):
        path = rules_copy(cluster_id)
        if not path.exists() or path.read_bytes() != text.encode():
            path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            atomic_write(path, text, 0o600, durable=True)
