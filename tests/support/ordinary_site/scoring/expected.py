"""The right cause of each sick story, in the words of each kind of report."""

from __future__ import annotations

from typing import Final, NamedTuple

from support.ordinary_site.stories import STORIES


class Accepted(NamedTuple):
    """Alternatives are separated by spaces. A report without an accepted word is not expected to show the fault."""

    health: str
    lag: str = ""
    exporter: str = ""
    may_drop_records: bool = False


_POISON: Final = Accepted("group-stalled", "stalled", "stalled", may_drop_records=True)
_STOPPED: Final = Accepted("group-stopped", "stopped", "stopped")
_STALLED_OR_STOPPED: Final = Accepted("group-stalled group-stopped", "stalled stopped", "stalled stopped", True)

ACCEPTED: Final = {
    "poison-one": _POISON,
    "poison-all": _POISON,
    "poison-first-one": _POISON,
    "poison-first-all": _POISON,
    "crash-loop": _STALLED_OR_STOPPED,  # the group has no member between two starts
    "no-longer-polls": _STALLED_OR_STOPPED,  # the client leaves the group after five minutes
    "too-slow": Accepted("group-falling-behind", "falling-behind", "falling-behind"),
    "quota-limited": Accepted("quota", "quota", "quota"),
    "about-to-expire": Accepted("group-losing-records", exporter="expiring"),
    "records-lost": Accepted("group-losing-records", "expired", "expired"),
    "members-died": _STOPPED,
    "job-ended": _STOPPED,
    "endless-rebalance": Accepted("rebalancing", "rebalancing restarting", "rebalancing restarting"),
    "open-transaction": Accepted("transaction-open", "blocked", "blocked"),
    "share-gives-up": Accepted("group-gave-up", exporter="gave-up"),
    "starved-move": Accepted("stuck-moves", exporter="stuck-moves"),
    "disk-fills": Accepted("disk-filling", may_drop_records=True),  # with metrics, Prometheus makes the forecast
    "broker-silent": Accepted("broker-down", exporter="missing-brokers"),
    "broker-down": Accepted("broker-down", exporter="missing-brokers"),
}


def accepted_words(story: str, report: str) -> set[str]:
    """Return the words that name a sick story. Burrow does not claim to find causes, so each of its alarms counts."""
    if report == "burrow":
        return {"WARN", "ERR"} if is_consumer_group(story) else set()
    return set(getattr(ACCEPTED[story], report).split())


def is_consumer_group(story: str) -> bool:
    member = STORIES[story].member
    return member is not None and member.do != "share"


def goal_s(story: str) -> float:
    return max(120, 3 * STORIES[story].commit_interval_s)
