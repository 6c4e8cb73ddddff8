"""The default quota for producers, which the remedy for a filling volume sets and which is easily forgotten."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.health.causes.authors import PlanReader, last_quota_change, origin_text
from logctl.admin.health.causes.evidence import Evidence, ProducerQuota
from logctl.admin.health.causes.model import Cause, cause, change_remedy
from logctl.admin.listings.units import rate_text
from logctl.client.admin.quotas import describe_quotas
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

_LIMIT: Final = "producer_byte_rate"
_NAME: Final = "throttle-left cluster quota"
_RECENT_MS: Final = 7 * 86_400_000
"""A quota that has stayed for longer is taken to be intended."""
_LOW_RATE: Final = 1 << 20
"""A lower quota is noted even while little is written, because ordinary producers would reach it."""


class QuotaReader:
    """Reads the journal at most twice for each rate: a change is journalled as done only after it takes effect."""

    def __init__(self) -> None:
        self._quota: ProducerQuota | None = None
        self._is_settled = False

    def read(self, cluster: Cluster, now_ms: int, deadline: Deadline, *, is_watcher: bool) -> ProducerQuota | None:
        """None without a quota, and for a user who may not describe quotas. A single run measures no write rates,
        so it reads the team's journal only for a low quota."""
        rate = _default_rate(cluster, deadline)
        if rate is None:
            self._quota = None
        elif self._quota is None or self._quota.rate != rate or not self._is_settled:
            plans = PlanReader().read(cluster, of_team=is_watcher or rate < _LOW_RATE)
            change = last_quota_change(plans, [{"type": "client-id", "name": None}], _LIMIT)
            self._is_settled = self._quota is not None and self._quota.rate == rate
            self._quota = ProducerQuota(rate)
            if change and change.is_alone and change.rate == rate and now_ms - change.at_ms < _RECENT_MS:
                self._quota, self._is_settled = ProducerQuota(rate, change.at_ms, origin_text(change.record)), True
        return self._quota


def _default_rate(cluster: Cluster, deadline: Deadline) -> float | None:
    quotas = describe_quotas(cluster, deadline, default_of="client-id")
    return None if isinstance(quotas, LogctlError) else next(iter(quotas.values()), {}).get(_LIMIT)


def quota_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield a note if the quota may be reached. Brokers report no rates by client, so their total rates decide:
    the quota is noted if it is low, or if any broker's write rate has reached half of the quota."""
    quota = evidence.producer_quota
    if quota is None or quota.set_ms is None:
        return
    rates: dict[int, float] = {}
    for (broker, _), growth in evidence.growth.items():
        rates[broker] = rates.get(broker, 0.0) + sum(growth.topic_rates.values())
    may_be_reached = max(rates.values(), default=0.0) >= quota.rate / 2
    if may_be_reached or quota.rate < _LOW_RATE:
        yield cause(
            "throttle-left",
            "info",
            "cluster",
            "A default quota may slow producers" if may_be_reached else "A low default producer quota is set",
            f"a default produce quota of {rate_text(quota.rate)} per client, per broker is still in force "
            f"(set {quota.origin})",
            hint="if the produce quota was set to keep a disk from filling, remove it once the producers write less or "
            "the disk is larger: at their former rate the disk fills again",
            remedies=[change_remedy("remove the quota", "quota unset", limits=[_LIMIT], client_defaults=True)],
            since_ms=quota.set_ms,
            variant="quota",
        )


def without_quota_removal(causes: Sequence[Cause]) -> list[Cause]:
    """Return the causes as they are shown while a disk is at risk."""
    hint = "keep the produce quota while a disk is at risk"
    return [{**cause, "remedies": [], "hint": hint} if cause["name"] == _NAME else cause for cause in causes]
