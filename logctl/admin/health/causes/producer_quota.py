"""The default quota for producers, which the remedy for a filling volume sets and which is easily forgotten."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import Final

from logctl.admin.changes.journal import Journal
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
    """Reads the journal once for each rate."""

    def __init__(self) -> None:
        self._quota: ProducerQuota | None = None

    def read(self, cluster: Cluster, now_ms: int, deadline: Deadline) -> ProducerQuota | None:
        """None without a quota, and for a user who may not describe quotas."""
        rate = _default_rate(cluster, deadline)
        if rate is None:
            self._quota = None
        elif self._quota is None or self._quota.rate != rate:
            set_ms = _journalled_ms(cluster.cluster_id, rate)
            self._quota = ProducerQuota(rate, set_ms if set_ms and now_ms - set_ms < _RECENT_MS else None)
        return self._quota


def _default_rate(cluster: Cluster, deadline: Deadline) -> float | None:
    quotas = describe_quotas(cluster, deadline, default_of="client-id")
    return None if isinstance(quotas, LogctlError) else next(iter(quotas.values()), {}).get(_LIMIT)


def _journalled_ms(cluster_id: str | None, rate: float) -> int | None:
    """The time of the last change in this machine's journal that set this rate and nothing else, as the remedy does."""

    wanted = [{"entity": [{"type": "client-id", "name": None}], "limits": {_LIMIT: rate}}]
    set_ms = None
    for entry in filter(None, Journal().entries()):
        with suppress(LookupError, TypeError, ValueError):
            plan = entry["plan"]
            if plan["cluster_id"] == cluster_id and [step["arguments"] for step in plan["steps"]] == wanted:
                set_ms = int(datetime.fromisoformat(entry["at"]).timestamp() * 1000)
    return set_ms


def quota_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield a note if the quota may be reached. Brokers report no rates by client, so their total rates decide."""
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
            "(set from this machine)",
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
