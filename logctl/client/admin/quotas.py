"""Client quotas (KIP-546), and how much of them a client uses on nodes of logctl."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.client.admin.refusals import classified_refusal
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.routing import Cluster, item_codes, refusal, refusal_in
from logctl.client.validation import may_validate
from logctl.common.errors import LogctlError, OperationFailed
from logctl.security.quotas import IP, Names, QuotaEntity

_DEFAULT_MATCH: Final = 1


class ObservedRate(NamedTuple):
    """A client's rate as one broker measures it. `pause_ms` is the client's current throttle time."""

    broker: int
    rate: float
    pause_ms: int


def describe_quotas(
    cluster: Cluster, deadline: Deadline, default_of: str | None = None
) -> dict[QuotaEntity, dict[str, float]] | LogctlError:
    """Return the quota limits of every entity, or the refusal. `default_of` selects one entity type's default."""
    from logctl.wire.messages.describe_client_quotas import ComponentData, DescribeClientQuotasRequest

    components = [ComponentData(default_of, _DEFAULT_MATCH, None)] if default_of else []
    response = cluster.ask(DescribeClientQuotasRequest(components=components, strict=bool(components)), deadline)
    if error := refusal_in(response, "cannot list the quotas"):
        return classified_refusal(cluster, Trait.QUOTAS, error, deadline)
    return {
        tuple((part.entity_type, part.entity_name) for part in entry.entity): dict(
            sorted((limit.key, limit.value) for limit in entry.values)
        )
        for entry in response.entries or ()
    }


def alter_quota(
    cluster: Cluster,
    entity: QuotaEntity,
    limits: Mapping[str, float | None],
    name: str,
    deadline: Deadline,
    *,
    validate_only: bool,
) -> LogctlError | None:
    """Set limits, or remove them with None. Returns the refusal, which calls the entity `name`."""
    from logctl.wire.messages import alter_client_quotas as wire
    from logctl.wire.stored.client_quota_record import EntityData

    need(cluster, "AlterClientQuotas", deadline)
    obstacle = description_of(cluster, deadline).fact(Trait.USER_QUOTAS).obstacle if "user" in dict(entity) else ""
    if validate_only and not may_validate(cluster, deadline):
        if obstacle:
            cluster.warn_operator(f"{obstacle}; use --client-id")
        return None
    parts = [EntityData(*part) for part in entity]
    ops = [wire.OpData(key, value or 0.0, value is None) for key, value in limits.items()]
    request = wire.AlterClientQuotasRequest([wire.AlterClientQuotasRequestEntryData(parts, ops)], validate_only)
    for result in cluster.ask(request, deadline, item_codes("entries")).entries:
        subject = f"cannot change the quota of {name}"
        if result.error_code and obstacle:
            return refusal(f"{subject}: {obstacle}", result.error_code, result.error_message, "use --client-id")
        return refusal_in(result, subject)
    return OperationFailed(f"the cluster reported no result for the quota of {name}: the quota may be unchanged")


def quota_usage(
    cluster: Cluster, names: Names, deadline: Deadline
) -> tuple[dict[str, ObservedRate], dict[str, LogctlError]]:
    """Return the highest rate of any broker for each limit, and the failures by broker.

    Both are empty if the cluster does not report quota usage.
    """
    from logctl.wire.messages.describe_quota_usage import DescribeQuotaUsageRequest

    if not cluster.offers("DescribeQuotaUsage"):
        return {}, {}
    request = DescribeQuotaUsageRequest(names.get("user"), names.get("client-id"), names.get(IP))
    gathered = cluster.scatter(dict.fromkeys(sorted(cluster.brokers), request), deadline)
    failures: dict[str, LogctlError] = {f"broker {node}": error for node, error in gathered.missing.items()}
    highest: dict[str, ObservedRate] = {}
    for node, response in gathered.answers.items():
        if response.error_code:
            failures[f"broker {node}"] = refusal(f"cannot read the quota usage on broker {node}", response.error_code)
        for usage in response.usages:
            if usage.key not in highest or usage.rate > highest[usage.key].rate:
                highest[usage.key] = ObservedRate(node, usage.rate, usage.pause_ms)
    return highest, failures
