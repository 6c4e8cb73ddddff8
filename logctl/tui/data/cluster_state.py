"""The state of the cluster as header and overview show it: whether it answers, and the causes that need attention."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final

from logctl.admin.listings.cells import subject_text
from logctl.admin.listings.wording import counted
from logctl.common.errors import AccessDenied
from logctl.tui.data.collect import Item
from logctl.tui.data.sources import HEALTH
from logctl.tui.data.store import ReadingStore

NO_ANSWER: Final = "no-answer"
REFUSED_LOGIN: Final = "refused-login"
CRITICAL: Final = "critical"
INFO: Final = "info"
ACTIVE: Final = "active"
RECOVERING: Final = "recovering"
RESOLVED: Final = "resolved"


def shown_causes(store: ReadingStore) -> Sequence[Item]:
    """The causes of `cluster health`, the worst first. While the cluster does not answer, that is the only cause."""
    reading = store.reading(HEALTH.name)
    if store.is_stale(HEALTH):
        return [_silence(store)]
    if reading.value is None:
        return []
    causes: Sequence[Item] | None = reading.value.facts.get("causes")
    return _of_findings(reading.value.items) if causes is None else causes


def shown_incidents(store: ReadingStore) -> Sequence[Item]:
    """The causes with the incidents that are recovering or resolved. Older recordings have only causes."""
    incidents: Sequence[Item] | None = store.fact(HEALTH.name, "incidents")
    return shown_causes(store) if incidents is None or store.is_stale(HEALTH) else incidents


def state_of(incident: Item) -> str:
    """Return 'active', 'recovering' or 'resolved'. A note that has ended counts as resolved."""
    state: str = incident.get("state", ACTIVE)
    return RESOLVED if state == RECOVERING and incident["is_note"] else state


def is_muted(incident: Item) -> bool:
    """Return whether a mute covers the incident. Older recordings have no mutes."""
    return bool(incident.get("muted_until_ms"))


def current_incidents(store: ReadingStore) -> list[Item]:
    """Return the incidents that have not ended and are not muted."""
    return [row for row in shown_incidents(store) if state_of(row) != RESOLVED and not is_muted(row)]


def is_problem(incident: Item) -> bool:
    """Return whether the incident needs attention, which notes and recoveries do not."""
    return incident["severity"] not in (INFO, "good") and state_of(incident) == ACTIVE


def count_incidents(rows: Iterable[Item]) -> int:
    """Count the incidents of these rows. A row such as '7 more groups are behind' counts as its title says."""
    merged = (re.match(r"(\d[\d,]*) more ", row["title"]) for row in rows if row["severity"] != "good")
    return sum(int(match[1].replace(",", "")) if match else 1 for match in merged)


def other_counts(rows: Sequence[Item], muted: int) -> list[str]:
    """Return the counts of what is no problem: recoveries and notes, which have rows, and muted causes."""
    recovering = count_incidents(row for row in rows if state_of(row) == RECOVERING)
    notes = count_incidents(row for row in rows if not is_problem(row)) - recovering
    texts = {f"{recovering:,} recovering": recovering, counted(notes, "note"): notes, f"{muted:,} muted": muted}
    return [text for text, count in texts.items() if count]


def has_unchecked(store: ReadingStore) -> bool:
    """Return whether the last round left data unread, or could not check an incident."""
    from logctl.admin.health.causes.model import is_unchecked

    return any(map(is_unchecked, shown_causes(store))) or any(
        row.get("is_unchecked") for row in current_incidents(store)
    )


def muted_incidents(store: ReadingStore) -> list[Item]:
    return [row for row in shown_incidents(store) if state_of(row) == ACTIVE and is_muted(row)]


def _silence(store: ReadingStore) -> Item:
    reading = store.reading(HEALTH.name)
    detail = "the dashboard's health check got no response" if reading.error is None else reading.error.message
    cause = reading.cause or plain_cause(NO_ANSWER, CRITICAL, "No broker answers", detail)
    kind = REFUSED_LOGIN if isinstance(reading.error, AccessDenied) else NO_ANSWER
    return {**cause, "kind": kind, "since_ms": None if reading.read_s is None else int(reading.read_s * 1000)}


def _of_findings(findings: Sequence[Item]) -> list[Item]:
    """For recordings from before there were causes: a row for each check, missing brokers first."""
    by_check: dict[str, list[Item]] = {}
    for finding in sorted(findings, key=lambda finding: finding["check"] != "missing-brokers"):
        by_check.setdefault(finding["check"], []).append(finding)
    return [
        plain_cause(check, first["severity"], f"{subject_text(first['subject'])}: {check}", first["sentence"])
        | {
            "hint": first["hint"],
            "effects": [f"{subject_text(other['subject'])}: {other['sentence']}" for other in others],
        }
        | ({"title": f"{check}: {counted(len(others) + 1, 'finding')}"} if others else {})
        for check, (first, *others) in by_check.items()
    ]


def plain_cause(kind: str, severity: str, title: str, detail: str) -> dict[str, object]:
    """A row in the form of a cause, without effects and remedies."""
    return {
        "name": kind, "kind": kind, "severity": severity, "subject": "cluster", "title": title, "detail": detail,
        "since_ms": None, "effects": [], "hint": "", "remedies": [],
    }  # fmt: skip
