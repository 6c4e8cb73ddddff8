"""Mutes: causes of health and findings of a review that the operator has set aside for a time.

A mute applies to the output, to --fail-on and to notifications. Verdicts and the gates of changes ignore mutes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.health.causes.model import KINDS, LEVELS, Cause, Level
from logctl.admin.journal.declarations import DeclarationStore
from logctl.admin.listings.wording import join_names
from logctl.client.routing import Cluster
from logctl.common.durations import parse_duration_s
from logctl.common.errors import OperationFailed, UsageError

_LONGEST_DAYS: Final = 3650
_YEAR_9000_MS: Final = 221_845_392_000_000
_SAMPLED_KINDS: Final = ("group-stalled", "group-stopped", "group-falling-behind")


class Mute(NamedTuple):
    """`name`: of the cause. `severity` and `extent`: the worst state of the cause that the mute covers."""

    name: str
    until_ms: int
    severity: Level = "warning"
    extent: int = 1
    reason: str = ""

    def covers(self, cause: Mapping[str, Any]) -> bool:
        return LEVELS.index(cause["severity"]) >= LEVELS.index(self.severity) and cause["extent"] <= self.extent


def mute_of(cause: Mapping[str, Any], until_ms: int) -> Mute:
    """Return a mute for the cause in its present state. A note on a group becomes a warning as soon as more samples
    confirm it, so its mute covers both."""
    is_group_note = cause["kind"].startswith("group-") and cause["severity"] == "info"
    return Mute(cause["name"], until_ms, "warning" if is_group_note else cause["severity"], cause["extent"])


def mutes_for(wanted: str, causes: Sequence[Mapping[str, Any]], until_ms: int) -> list[Mute]:
    """Return mutes for the causes with this name, subject or kind. The full name of a cause of health need not be among
    the causes, and neither need a group: its faults that take several samples to see are then muted."""
    if matching := [cause for cause in causes if wanted in (cause["name"], cause["subject"], cause["kind"])]:
        return [mute_of(cause, until_ms) for cause in matching]
    kind, _, subject = wanted.partition(" ")
    if kind == "group" and subject:
        return [Mute(f"{sampled_kind} {wanted}", until_ms) for sampled_kind in _SAMPLED_KINDS]
    if kind in KINDS and subject and (subject.startswith("group ") or not kind.startswith("group-")):
        return [Mute(wanted, until_ms)]
    reported = join_names([repr(cause["name"]) for cause in causes], 10) if causes else "none"
    raise OperationFailed(
        f"no reported cause has the name or subject {wanted!r}",
        f"give a full name, such as 'group-stopped group nightly'; causes reported now: {reported}",
    )


def mute_duration_ms(text: str) -> int:
    """Parse the duration of a mute. Raises UsageError."""
    duration_s = parse_duration_s(text)
    if not 1 <= duration_s <= _LONGEST_DAYS * 86_400:
        raise UsageError(f"a mute cannot last for {text}", f"give a duration from 1s to {_LONGEST_DAYS}d")
    return round(duration_s * 1000)


def with_mutes(causes: Iterable[Cause], mutes: Mapping[str, Mute]) -> list[Cause]:
    """Return the causes with `muted_until_ms` set where a mute covers the cause."""
    return [
        {**cause, "muted_until_ms": mute.until_ms}
        if (mute := mutes.get(cause["name"])) and mute.covers(cause)
        else cause
        for cause in causes
    ]


def mutes_at(now_ms: int) -> DeclarationStore[Mute]:
    """Return the store of the mutes that are in force at this time."""
    return DeclarationStore("mutes", _parsed, lambda mute: mute.until_ms > now_ms)


def batch_jobs(cluster: Cluster, now_ms: int) -> set[str]:
    """Return the groups whose times without members are declared as usual. If the mutes cannot be read, which
    `cluster health` reports, no group is."""
    try:
        return batch_jobs_in(mutes_at(now_ms).read(cluster))
    except OperationFailed:
        return set()


def batch_jobs_in(mutes: Mapping[str, Mute]) -> set[str]:
    prefix = "group-stopped group "
    return {
        mute.name.removeprefix(prefix)
        for mute in mutes.values()
        if mute.name.startswith(prefix) and mute.severity != "info"
    }


def _parsed(entry: Mapping[str, Any]) -> Mute:
    mute = Mute(*(entry[field] for field in Mute._fields))
    if tuple(map(type, mute)) != (str, int, str, int, str) or mute.severity not in LEVELS:
        raise ValueError(entry)
    if mute.until_ms > _YEAR_9000_MS:  # a listing could not show the date
        raise ValueError(entry)
    return mute
