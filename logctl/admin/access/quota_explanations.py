"""Which quota applies to a client, and how much of it the client uses.

The order of precedence is that of Apache Kafka (`security/quotas.py`), so the answer holds for every cluster. Rates are
known of logctl's nodes only.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from logctl.admin.access.quotas import LIMITS, Quota, Subject
from logctl.client.admin.quotas import ObservedRate
from logctl.common.errors import UsageError
from logctl.security.quotas import IP, Names, address, client, matches, normalized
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
    """Whom to explain. Without logins every user is ANONYMOUS. Raises UsageError."""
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
    """Every kind of limit that there is for a client, or for an address."""
    stored = {normalized(tuple(sorted(quota.subject.parts))): quota for quota in quotas}
    by_entity = {entity: quota.limits for entity, quota in stored.items()}
    return [
        ExplainedQuota(
            key,
            tuple(AppliedLimit(stored[one.entity].subject, one.limit) for one in matches(by_entity, key, names)),
            observed.get(key),
        )
        for key in LIMITS
        if (key == "connection_creation_rate") == (IP in names)
    ]
