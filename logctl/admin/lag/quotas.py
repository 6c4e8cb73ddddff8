"""Finds the quota that holds a slow group back.

Coordinators report a member's client id, but not its user, so only the quotas that apply to an anonymous user are
found. logctl nodes report how much of a quota is used. For other brokers the use is estimated from the rates and record
sizes of all groups with that client id.

A throttled consumer may read up to the end after ever longer pauses, which looks like a long commit interval. So a
group whose producers keep writing more than its quota allows is falling behind, whatever its offsets show.

Apache Kafka cuts a fetch to the size that the quota allows, so one partition can fill every response while the others
starve. A quota explains such a stall only if the group's commits, or the brokers, show that the quota is in use.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.groups.commit_pattern import PATIENCE_S
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.probes import CONSUMER_RATE, ClusterProbes
from logctl.admin.lag.trend import latest_until
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.timeline.timeline import UNKNOWN

if TYPE_CHECKING:
    from logctl.admin.groups.lag_figures import GroupLag
    from logctl.admin.lag.evidence import LagEvidence
    from logctl.admin.quotas.explanations import AppliedLimit
    from logctl.admin.quotas.quotas import Quota, Subject

_REACHED: Final = 0.7
_IN_USE: Final = 0.35
"""The share of its quota that a throttled group reads at least. On Apache Kafka, librdkafka gets only about half."""
_KEPT_S: Final = 65.0
"""How long a finding lasts. A throttled client pauses between its fetches, and brokers then measure no rate."""
_EXCEEDED_S: Final = 50.0
_STUCK: Final = ("stuck-consumer", "stuck-partition")
_EXPLAINED: Final = (None, "catching-up", "lag-growing", "overdue", *_STUCK, "never-committed")


class ReachedQuota(NamedTuple):
    """The consumer_byte_rate that holds a group back."""

    subject: Subject
    rate: float

    def __str__(self) -> str:
        from logctl.admin.quotas.quotas import limit_text

        return f"{CONSUMER_RATE} {limit_text(CONSUMER_RATE, self.rate)} of {self.subject.phrase}"

    @property
    def shortfall_text(self) -> str:
        return f"more is written than the quota {self} allows"


class _Finding(NamedTuple):
    quota: ReachedQuota
    first_s: float
    last_s: float


class _Traffic(NamedTuple):
    """The bytes a second in a partition. `sustained`: the reads over a time that includes the consumer's pauses."""

    read: float
    sustained: float
    written: float
    keeps_up: bool


class QuotaTracker:
    """Keeps, by group, the quota that its traffic has reached, the quota that its members use up, and the quota that is
    too small for its topics."""

    def __init__(self) -> None:
        self._reached: dict[str, _Finding] = {}
        self._used_up: dict[str, _Finding] = {}
        self._exceeded: dict[str, _Finding] = {}

    def add(
        self,
        at_s: float,
        groups: Sequence[JudgedGroup],
        by_name: Mapping[str, LagEvidence],
        quotas: Sequence[Quota],
        probes: ClusterProbes,
    ) -> None:
        """Compare the quotas with the traffic of the groups that lag."""
        in_force = {ReachedQuota(quota.subject, quota.limits[CONSUMER_RATE]) for quota in quotas}
        self._reached, self._used_up, self._exceeded = (
            {
                name: finding
                for name, finding in findings.items()
                if finding.quota in in_force and at_s - finding.last_s < _KEPT_S
            }
            for findings in (self._reached, self._used_up, self._exceeded)
        )
        verdicts = {judged.found.group.name: judged.verdict for judged in groups}
        for client_id, by_group in _traffic(groups, by_name).items():
            from logctl.admin.quotas.explanations import names_of

            if not (limits := _limits(quotas, client_id)):
                continue
            subject, limit = limits[0]
            rate = sum(max(row.read, row.written) for rows in by_group.values() for row in rows)
            if rate < _REACHED * limit and not any(_is_slow(verdicts[name]) for name in by_group):
                continue
            used = probes.quota_usage(names_of(None, client_id, None))
            is_paused = bool(used and used.pause_ms)
            is_reached = is_paused or (used.rate if used else rate) >= _REACHED * limit
            finding = _Finding(ReachedQuota(subject, limit), at_s, at_s)
            for name, rows in by_group.items():
                is_stalled = verdicts[name].word == "stalled"
                is_exceeded = sum(row.written for row in rows) > limit * min(probes.broker_count, len(rows))
                may_starve = is_stalled or (is_exceeded and is_reached)
                if is_paused or (may_starve and _uses_up(rows, limit / len(by_group), is_exceeded)):
                    self._reached[name] = self._used_up[name] = finding
                elif is_reached:
                    self._reached[name] = finding
                if is_exceeded and (is_reached or is_stalled):
                    self._exceeded[name] = finding._replace(first_s=self._exceeded.get(name, finding).first_s)

    def explained(self, judged: JudgedGroup) -> JudgedGroup:
        """Return the group with the quota that holds it back, if there is such a quota."""
        name = judged.found.group.name
        if not judged.found.group.members:
            return judged
        if judged.verdict.word == "stalled":
            return self._explained_stall(judged)
        if name not in self._reached:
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

    def _explained_stall(self, judged: JudgedGroup) -> JudgedGroup:
        """Return a stalled group as held back if it uses up its quota, or else with a quota that is too small."""
        name, verdict = judged.found.group.name, judged.verdict
        if (used_up := self._used_up.get(name)) and _is_slow(verdict):
            return judged._replace(
                verdict=_starved(verdict), partitions=tuple(map(_starved, judged.partitions)), quota=used_up.quota
            )
        if exceeded := self._exceeded.get(name):
            verdict = verdict._replace(reason=f"{verdict.reason}; {exceeded.quota.shortfall_text}")
            return judged._replace(verdict=verdict, low_quota=exceeded.quota)
        return judged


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


def _traffic(groups: Sequence[JudgedGroup], by_name: Mapping[str, LagEvidence]) -> dict[str, dict[str, list[_Traffic]]]:
    """Return the traffic of each partition that lags or is being read, by client id and group."""
    traffic: dict[str, dict[str, list[_Traffic]]] = defaultdict(lambda: defaultdict(list))
    for lag, _, verdicts, *_ in groups:
        evidence = by_name.get(lag.group.name)
        rates = _sustained_rates(evidence) if evidence else [verdict.commit_rate or 0.0 for verdict in verdicts]
        sizes = {entry.topic: entry.record_bytes for entry in lag.partitions if entry.record_bytes}
        for entry, verdict, sustained in zip(lag.partitions, verdicts, rates, strict=True):
            if entry.member is not None and (entry.lag != 0 or sustained):
                size = entry.record_bytes or sizes.get(entry.topic, 0)
                read, written = verdict.commit_rate or 0.0, verdict.produce_rate or 0.0
                keeps_up = verdict.word == "ok" and not verdict.progress
                traffic[entry.member.client_id][lag.group.name].append(
                    _Traffic(read * size, sustained * size, written * size, keeps_up)
                )
    return traffic


def _sustained_rates(evidence: LagEvidence) -> list[float]:
    """Return the records a second that were committed in each partition within the patience, or else since just before
    the last commit: a large fetch explains a long pause."""
    last = evidence.samples[-1]
    earlier = [sample for sample in evidence.samples if sample.committed != last.committed]
    first = latest_until(earlier or [last], last.at_s - PATIENCE_S)
    span_s = max(PATIENCE_S, last.at_s - first.at_s)
    pairs = zip(first.committed, last.committed, strict=True)
    return [(after - before) / span_s if UNKNOWN < before < after else 0.0 for before, after in pairs]


def _uses_up(rows: Sequence[_Traffic], limit: float, is_exceeded: bool) -> bool:
    """Return whether a group reads about as much as it may. Under a quota that suffices for the writes, a partition
    that keeps up shows that the consumers could read more."""
    has_room = not is_exceeded and any(row.keeps_up for row in rows)
    return not has_room and sum(row.sustained for row in rows) >= _IN_USE * limit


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


def _starved(verdict: LagVerdict) -> LagVerdict:
    if verdict.word != "stalled" or verdict.progress not in _STUCK:
        return verdict
    return verdict._replace(word="falling-behind", progress=None, blames_record=False)


def _awaited(verdict: LagVerdict) -> LagVerdict:
    return verdict._replace(is_pending=True) if verdict.word == "ok" else verdict
