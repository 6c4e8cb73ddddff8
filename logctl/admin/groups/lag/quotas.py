"""Finds the quota that holds a slow group back.

Coordinators report a member's client id, but not its user, so only the quotas that apply to an anonymous user are
found. logctl nodes report how much of a quota is used. For other brokers the use is estimated from the rates and record
sizes of all groups with that client id.

A throttled consumer may read up to the end after ever longer pauses, which looks like a long commit interval. So a
group whose producers keep writing more than its quota allows is falling behind, whatever its offsets show.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.lag.model import JudgedGroup
from logctl.admin.groups.lag.probes import CONSUMER_RATE, ClusterProbes
from logctl.admin.groups.lag.verdict import LagVerdict

if TYPE_CHECKING:
    from logctl.admin.groups.lag.measure import GroupLag
    from logctl.admin.quotas.explanations import AppliedLimit
    from logctl.admin.quotas.quotas import Quota, Subject

_REACHED: Final = 0.7
_KEPT_S: Final = 65.0
"""How long a finding lasts. A throttled client pauses between its fetches, and brokers then measure no rate."""
_EXCEEDED_S: Final = 50.0
_EXPLAINED: Final = (None, "catching-up", "lag-growing", "overdue", "stuck-consumer", "never-committed")


class ReachedQuota(NamedTuple):
    """The consumer_byte_rate that holds a group back."""

    subject: Subject
    rate: float

    def __str__(self) -> str:
        from logctl.admin.quotas.quotas import limit_text

        return f"{CONSUMER_RATE} {limit_text(CONSUMER_RATE, self.rate)} of {self.subject.phrase}"


class _Finding(NamedTuple):
    quota: ReachedQuota
    first_s: float
    last_s: float


class QuotaTracker:
    """Keeps, by group, the quota that its members have reached, and the quota that is too small for its topics."""

    def __init__(self) -> None:
        self._reached: dict[str, _Finding] = {}
        self._exceeded: dict[str, _Finding] = {}

    def add(self, at_s: float, groups: Sequence[JudgedGroup], quotas: Sequence[Quota], probes: ClusterProbes) -> None:
        """Compare the quotas with the traffic of the groups that lag."""
        in_force = {ReachedQuota(quota.subject, quota.limits[CONSUMER_RATE]) for quota in quotas}
        self._reached, self._exceeded = (
            {
                name: finding
                for name, finding in findings.items()
                if finding.quota in in_force and at_s - finding.last_s < _KEPT_S
            }
            for findings in (self._reached, self._exceeded)
        )
        by_name = {judged.found.group.name: judged for judged in groups}
        for client_id, by_group in _byte_rates(groups).items():
            from logctl.admin.quotas.explanations import names_of

            if not (limits := _limits(quotas, client_id)):
                continue
            subject, limit = limits[0]
            rate = sum(max(pair) for rates in by_group.values() for pair in rates)
            if rate < _REACHED * limit and not any(_is_slow(by_name[name].verdict) for name in by_group):
                continue
            used = probes.quota_usage(names_of(None, client_id, None))
            if not (used and used.pause_ms) and (used.rate if used else rate) < _REACHED * limit:
                continue
            finding = _Finding(ReachedQuota(subject, limit), at_s, at_s)
            for name, rates in by_group.items():
                self._reached[name] = finding
                if sum(written for _, written in rates) > limit * min(
                    probes.broker_count, len(rates)
                ):  # on each broker
                    self._exceeded[name] = finding._replace(first_s=self._exceeded.get(name, finding).first_s)

    def explained(self, judged: JudgedGroup) -> JudgedGroup:
        """Return the group with the quota that holds it back, if there is such a quota."""
        name = judged.found.group.name
        if name not in self._reached or not judged.found.group.members:
            return judged
        exceeded = self._exceeded.get(name)
        waits_s = 0.0 if judged.verdict.progress == "delayed" else _EXCEEDED_S
        if exceeded and exceeded.last_s - exceeded.first_s >= waits_s and judged.found.total:
            pairs = zip(judged.found.partitions, judged.partitions, strict=True)
            partitions = tuple(_outrun(verdict) if entry.lag else verdict for entry, verdict in pairs)
            judged = judged._replace(verdict=_outrun(judged.verdict), partitions=partitions)
        elif exceeded:
            judged = judged._replace(partitions=tuple(map(_awaited, judged.partitions)))
        return judged._replace(quota=self._reached[name].quota) if _is_slow(judged.verdict) else judged


def under_quota(lags: Sequence[GroupLag], quotas: Sequence[Quota]) -> list[GroupLag]:
    """Return the groups that have a member to whose client id a quota applies."""
    client_ids = {member.client_id for lag in lags for member in lag.group.members}
    limited = {client_id for client_id in client_ids if quotas and _limits(quotas, client_id)}
    return [lag for lag in lags if any(member.client_id in limited for member in lag.group.members)]


def _limits(quotas: Sequence[Quota], client_id: str) -> Sequence[AppliedLimit]:
    """Return the limits of a client's reads, the effective limit first."""
    from logctl.admin.quotas.explanations import explain, names_of

    return next(
        kind.limits for kind in explain(quotas, names_of(None, client_id, None), {}) if kind.key == CONSUMER_RATE
    )


def _byte_rates(groups: Sequence[JudgedGroup]) -> dict[str, dict[str, list[tuple[float, float]]]]:
    """Return the bytes a second that are read and written in each lagging partition, by client id and group."""
    rates: dict[str, dict[str, list[tuple[float, float]]]] = defaultdict(lambda: defaultdict(list))
    for lag, _, verdicts, _ in groups:
        for entry, verdict in zip(lag.partitions, verdicts, strict=True):
            if entry.member is not None and entry.lag != 0:
                read, written = verdict.commit_rate or 0.0, verdict.produce_rate or 0.0
                rates[entry.member.client_id][lag.group.name].append(
                    (read * entry.record_bytes, written * entry.record_bytes)
                )
    return rates


def _is_slow(verdict: LagVerdict) -> bool:
    """Return whether the group has a backlog that a quota could explain."""
    if verdict.word == "ok":
        return verdict.progress == "catching-up"
    return verdict.word in (None, "behind", "falling-behind", "stalled") and verdict.progress in _EXPLAINED


def _outrun(verdict: LagVerdict) -> LagVerdict:
    if verdict.word not in ("ok", None):
        return verdict
    reason = "more is written than the consumers may read"
    return LagVerdict("falling-behind", reason, verdict.commit_rate, verdict.produce_rate, never=True)


def _awaited(verdict: LagVerdict) -> LagVerdict:
    return verdict._replace(is_pending=True) if verdict.word == "ok" else verdict
