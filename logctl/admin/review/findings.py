"""A finding of the review, as JSON."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.health.causes.model import LEVELS, Cause, Level, Remedy

CLUSTER: Final = "cluster"
TOPICS: Final = "topics"
DEFAULTS: Final = "broker defaults"
"""Subjects. A fault of topics has the subject DEFAULTS if the topics inherit it."""


class ReviewFinding(TypedDict):
    name: Annotated[str, "identifier of the finding for `cluster mute`; stays the same from one review to the next"]
    kind: Annotated[str, "name of the check that made the finding"]
    severity: Level
    subject: Annotated[str, "where the fault is, such as 'topics', 'broker defaults', 'User:ann' or 'cluster'"]
    title: str
    detail: Annotated[str, "the evidence, with a few of the names"]
    hint: Annotated[str, "what to do, and when the finding may be ignored"]
    names: Annotated[list[str], "all affected topics, groups, brokers, listeners, ACLs or quotas"]
    fields: Annotated[dict[str, Any], "the figures and values behind the finding; their names depend on the check"]
    remedies: Annotated[list[Remedy], "the commands that together mend the fault or show more, in order"]
    extent: Annotated[int, "a number that rises when the fault spreads, such as the count of names"]
    muted_until_ms: Annotated[int | None, "when the finding's mute ends, in ms since 1970; null: not muted"]
    unchecked: Annotated[bool, "true if the finding only says what the check could not see"]


def finding(
    severity: Level,
    subject: str,
    title: str,
    detail: str,
    hint: str,
    names: Iterable[object] = (),
    remedies: Iterable[Remedy] = (),
    *,
    variant: str = "",
    **fields: Any,
) -> ReviewFinding:
    """Return a finding without its kind, which `checks.judge` adds. `variant` tells apart the findings of one check
    and subject."""
    texts = [str(name) for name in names]
    return {
        "name": f"{subject} {variant}".rstrip(),
        "kind": "",
        "severity": severity,
        "subject": subject,
        "title": title,
        "detail": detail,
        "hint": hint,
        "names": texts,
        "fields": fields,
        "remedies": list(remedies),
        "extent": max(1, len(texts)),
        "muted_until_ms": None,
        "unchecked": False,
    }


def unchecked(what: str, reason: str, hint: str, **fields: Any) -> ReviewFinding:
    """Return the note that a check could not see or judge something."""
    note = finding("info", CLUSTER, "Not fully checked", reason, hint, variant=f"unchecked {what}", **fields)
    return note | {"unchecked": True}


def of_cause(cause: Cause, names: Sequence[object] = ()) -> ReviewFinding:
    """Return a cause of `cluster health` as a finding."""
    variant = cause["name"].removeprefix(f"{cause['kind']} {cause['subject']}").strip()
    texts = cause["title"], cause["detail"], cause["hint"]
    return finding(cause["severity"], cause["subject"], *texts, names, cause["remedies"], variant=variant)


def worst(severities: Iterable[Level]) -> Level:
    return min(severities, key=LEVELS.index)


def is_problem(found: ReviewFinding) -> bool:
    """Return whether the finding is neither a note nor muted."""
    return found["severity"] != "info" and not found["muted_until_ms"]
