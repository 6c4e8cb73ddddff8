"""The lag of sink connectors: that of their consumer groups."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.admin.groups.groups import GroupSelection, group_names
from logctl.admin.groups.lag_reading import lag_of_groups
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError, OperationFailed
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.status import Connector

_TIMEOUT_S: Final = 5.0


def group_of(connector: Connector) -> str | None:
    """None for a source."""
    if connector.type != "sink":
        return None
    return str(connector.settings.get("consumer.override.group.id") or f"connect-{connector.name}")


def check_same_cluster(api: ConnectApi, deadline: Deadline) -> None:
    """Raises LogctlError unless the session reaches the brokers of the workers."""
    if not api.cluster.client.bootstrap:
        raise OperationFailed("no Kafka cluster was named; give -b or -C")
    served, connected = api.get("/").get("kafka_cluster_id"), api.cluster.refresh(deadline).cluster_id
    if served not in (None, connected):
        raise OperationFailed(f"the Connect workers use cluster {served}, but the selected cluster is {connected}")


def sink_lags(api: ConnectApi, connectors: Iterable[Connector]) -> tuple[dict[str, int | None], str]:
    """The lag by connector, and the reason where it cannot be read. A sink that has not committed yet has none."""
    groups = {connector.name: group for connector in connectors if (group := group_of(connector))}
    cluster, deadline = api.cluster, api.deadline.at_most(_TIMEOUT_S)
    if not groups:
        return {}, ""
    try:
        check_same_cluster(api, deadline)
        existing = tuple(set(groups.values()).intersection(group_names(cluster, deadline)))
        if not existing:
            return {}, ""
        found = lag_of_groups(cluster, GroupSelection(existing), deadline)
    except LogctlError as error:
        return {}, error.message
    totals = {lag.group.name: lag.total for lag in found.groups}
    reason = next((error.message for error in found.failures.values()), "")
    return {name: totals.get(group) for name, group in groups.items()}, reason
