"""Finds out whether sharing is on. Without the team's topics, nothing more is imported."""

from __future__ import annotations

from contextlib import suppress

from logctl.admin.journal.team_topics import DECLARATIONS, JOURNAL_TOPIC, SHARING_MARK, STATE_TOPIC, team_topics
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError


def is_shared(cluster: Cluster) -> bool:
    """Return whether the cluster keeps the team's journal. While the mark cannot be read, the topics decide. A cluster
    that does not answer counts as not shared."""
    with suppress(LogctlError):
        if team_topics(cluster) >= {JOURNAL_TOPIC, STATE_TOPIC} and cluster.cluster_id:
            from logctl.admin.journal.tables import table_of

            table = table_of(cluster, DECLARATIONS)
            return SHARING_MARK in table.names() or bool(table.refresh(cluster)) or SHARING_MARK in table.names()
    return False


def warn_of_missing_mark(cluster: Cluster) -> None:
    """After `is_shared` has said no, warn if the topics exist and are no copy. Any writer can remove the mark."""
    with suppress(LogctlError):
        if STATE_TOPIC in cluster.topic_ids and team_topics(cluster) >= {JOURNAL_TOPIC, STATE_TOPIC}:
            from logctl.admin.journal.tables import table_of

            if not table_of(cluster, DECLARATIONS).has_copies:
                cluster.warn_operator(
                    "the cluster has the topics of a shared journal, but sharing is off, so only this machine's "
                    f"journal is used; run {Command('audit share')} or {Command('audit unshare')}"
                )
