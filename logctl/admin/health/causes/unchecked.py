"""Keeps the warnings about groups through the rounds in which those groups cannot be checked."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from logctl.admin.health.causes.evidence import GROUPS, Evidence
from logctl.admin.health.causes.model import UNCHECKED_MARK, Cause
from logctl.common.errors import AccessDenied


def with_unchecked(causes: Iterable[Cause], evidence: Evidence) -> Iterator[Cause]:
    """Yield the causes of groups, and the previous round's warnings that this round can neither confirm nor end.
    Those warnings offer no change, because their offsets may be outdated."""
    present = {cause["name"]: cause for cause in causes}
    warned = {name for name, cause in present.items() if cause["severity"] != "info"}
    has_gaps = GROUPS in evidence.unread and not isinstance(evidence.unread[GROUPS], AccessDenied)
    undecided = {
        backlog.group
        for backlog in evidence.backlogs
        if all(verdict.word is None or not verdict.is_confirmed for _, verdict in backlog.partitions)
    }
    for cause in evidence.previous_causes:
        if not cause["kind"].startswith("group-") or cause["severity"] == "info" or cause["name"] in warned:
            continue
        group, since_ms = cause["subject"].removeprefix("group "), cause["unchecked_since_ms"]
        if (has_gaps and group not in evidence.checked_groups) or (group in undecided and (has_gaps or since_ms)):
            present[cause["name"]] = {
                **cause,
                "title": cause["title"] if since_ms else cause["title"] + UNCHECKED_MARK,
                "remedies": [remedy for remedy in cause["remedies"] if not remedy["change"]],
                "muted_until_ms": None,
                "unchecked_since_ms": since_ms or evidence.now_ms,
            }
    yield from present.values()
