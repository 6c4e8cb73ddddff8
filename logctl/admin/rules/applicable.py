"""Finds the sources of the rules that apply to a session. Every change imports this module, so it imports little."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.admin.contexts.protection import ruling_contexts
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import RULES_TOPIC, TEAM_TOPICS, discover_in, team_topics
from logctl.common.errors import DeadlineExceeded, Unreachable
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
    ruling = ruling_contexts(session.target, session.connection_settings, cluster_id)
    files = {f"context {context.name}": context.rules_path for context in ruling}
    if RULES_VARIABLE in os.environ and not session.target.is_temporary:
        files[RULES_VARIABLE] = os.environ[RULES_VARIABLE]
    return files
