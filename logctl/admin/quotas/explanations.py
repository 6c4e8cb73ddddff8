"""Which quota applies to a client, and how much of it the client uses.

The order of precedence is that of Apache Kafka (`security/quotas.py`), so the answer holds for every cluster. Rates are
known of logctl's nodes only.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.quotas.quotas import LIMITS, Quota, Subject
from logctl.client.admin.quotas import ObservedRate, quota_usage
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import UsageError
from logctl.security.quotas import CLIENT_ID, IP, USER, Names, address, client, matches, normalized
from logctl.wire.addresses import network_of


class AppliedLimit(NamedTuple):
    """A limit of a subject that can apply."""

    subject: Subject
    value: float


class ExplainedQuota(NamedTuple):
    """One kind of limit: the subject that decides, those without effect in their order, and the highest rate."""

    key: str
    limits: tuple[AppliedLimit, ...]
    observed: ObservedRate | None = None


def names_of(user: str | None, client_id: str | None, ip: str | None) -> Names:
    """Return the names of the client or address whose quotas are to be explained. Without logins every user is
    ANONYMOUS. Raises UsageError."""
    if ip is not None and (user is not None or client_id is not None):
        raise UsageError(
            "--ip cannot be combined with --user or --client",
            "run the command once with --ip, and once with --user or --client",
        )
    if ip is None and user is None and client_id is None:
        hint = "give --user NAME, --client ID or both, or --ip ADDRESS"
        raise UsageError("no user, client id or IP address was named", hint)
    if ip is not None and ("/" in ip or network_of(ip) is None):
        raise UsageError(f"--ip {ip} is not an IP address", "give --ip the IP address of one client")
    return address(ip) if ip is not None else client("ANONYMOUS" if user is None else user, client_id or "")


def explain(quotas: Iterable[Quota], names: Names, observed: Mapping[str, ObservedRate]) -> list[ExplainedQuota]:
    """Return the matching quotas and the observed rate for each kind of limit of a client or address."""
    stored = {normalized(tuple(sorted(quota.subject.parts))): quota for quota in quotas}
    by_entity = {entity: quota.limits for entity, quota in stored.items()}
    return [
        ExplainedQuota(
            key,
            tuple(AppliedLimit(stored[match.entity].subject, match.limit) for match in matches(by_entity, key, names)),
            observed.get(key),
        )
        for key in LIMITS
        if (key == "connection_creation_rate") == (IP in names)
    ]


def present_use(cluster: Cluster, quota: Quota, quotas: Sequence[Quota], deadline: Deadline) -> dict[str, float]:
    """Return the highest rate on any broker for each limit of the quota whose use is known. Nodes count a default quota
    for each name separately, so a default has no single rate. Raises the error of a broker that does not answer."""
    named = {kind: name for kind, name in quota.subject.parts if name is not None}
    if len(named) < len(quota.subject.parts) or not cluster.offers("DescribeQuotaUsage"):
        return {}
    names = address(named[IP]) if IP in named else client(named.get(USER, ""), named.get(CLIENT_ID, ""))
    observed, failures = quota_usage(cluster, names, deadline)
    for failure in failures.values():
        raise failure
    return {
        limit.key: limit.observed.rate if limit.observed else 0.0  # a node reports no limit that is unused
        for limit in explain((other for other in quotas if _may_match(other, names)), names, observed)
        if limit.limits and limit.limits[0].subject == quota.subject
    }


def _may_match(quota: Quota, names: Names) -> bool:
    return all(kind == IP or name in (None, names.get(kind)) for kind, name in quota.subject.parts)
