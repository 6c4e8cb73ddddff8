"""Compares what no mirror copies, and the operator sets up on the target: users, quotas and broker settings."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Final

from logctl.admin.configs.diff import differences
from logctl.client.admin.configs import Config, Entity, describe_settings
from logctl.client.admin.quotas import describe_quotas
from logctl.client.admin.users import list_users
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import Cancelled, LogctlError
from logctl.security.quotas import QuotaEntity
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_rules import with_items

_RETENTION_UNITS_MS: Final = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
"""The first of these settings that has a value applies."""
_NOTICED_BY_CLIENTS: Final = (
    *_RETENTION_UNITS_MS,
    "auto.create.topics.enable",
    "compression.type",
    "default.replication.factor",
    "delete.topic.enable",
    "group.consumer.max.size",
    "group.consumer.session.timeout.ms",
    "group.max.session.timeout.ms",
    "group.max.size",
    "group.min.session.timeout.ms",
    "log.cleaner.delete.retention.ms",
    "log.cleaner.max.compaction.lag.ms",
    "log.cleaner.min.compaction.lag.ms",
    "log.cleanup.policy",
    "log.message.timestamp.after.max.ms",
    "log.message.timestamp.before.max.ms",
    "log.message.timestamp.type",
    "log.retention.bytes",
    "message.max.bytes",
    "min.insync.replicas",
    "num.partitions",
    "offset.metadata.max.bytes",
    "offsets.retention.minutes",
    "producer.id.expiration.ms",
    "transaction.max.timeout.ms",
    "transactional.id.expiration.ms",
    "unclean.leader.election.enable",
)
_BROKER_TIMEOUT_S: Final = 5.0

_Properties = Mapping[str, set[str] | None]
"""By name, a user's mechanisms or a quota's limits; None if they cannot be read."""
_Comparison = Callable[[Cluster, Cluster, Deadline], Iterator[AccountItem]]


def with_comparisons(account: SourceAccount, source: Cluster, target: Cluster, deadline: Deadline) -> SourceAccount:
    """Add the source's users and quotas, and the broker settings that differ. An unreadable kind is `unlisted`."""
    comparisons: dict[AccountKind, _Comparison] = {
        AccountKind.USER: partial(_compared_items, AccountKind.USER, _read_users),
        AccountKind.QUOTA: partial(_compared_items, AccountKind.QUOTA, _read_quotas),
        AccountKind.SETTING: _broker_items,
    }
    for kind, compare in comparisons.items():
        try:
            account = with_items(account, compare(source, target, deadline.at_most(deadline.left_s / 2)))
        except Cancelled:
            raise
        except LogctlError as error:
            account = account.with_unlisted(kind, error.message)
    return account


def differing_item(kind: AccountKind, name: str, on_source: object, on_target: object) -> AccountItem:
    original, present = ("not set" if value is None else value for value in (on_source, on_target))
    detail = f"{original} on the source, {present} on the target"
    return AccountItem(kind, name, AccountReason.DIFFERS, detail, is_selected=False)


def _compared_items(
    kind: AccountKind,
    read: Callable[[Cluster, Deadline], _Properties],
    source: Cluster,
    target: Cluster,
    deadline: Deadline,
) -> Iterator[AccountItem]:
    originals, problem = read(source, deadline), ""
    try:
        copies = read(target, deadline) if originals else {}
    except Cancelled:
        raise
    except LogctlError as error:
        copies, problem = {}, f"the target cluster cannot be checked: {error.message}"
    for name, original in originals.items():
        if original is None or (copy := copies.get(name)) is None:
            yield AccountItem(kind, name, AccountReason.NOT_SUPPORTED, problem, is_selected=False)
        elif original <= copy:
            yield AccountItem(kind, name, is_selected=False)
        else:
            yield differing_item(kind, name, " and ".join(sorted(original)), " and ".join(sorted(copy)))


def _read_users(cluster: Cluster, deadline: Deadline) -> _Properties:
    users, failures = list_users(cluster, deadline)
    return {**dict.fromkeys(failures), **{user.name: set(user.mechanisms) for user in users}}


def _read_quotas(cluster: Cluster, deadline: Deadline) -> _Properties:
    need(cluster, "DescribeClientQuotas", deadline)
    quotas = describe_quotas(cluster, deadline)
    if isinstance(quotas, LogctlError):
        raise quotas
    return {
        _entity_name(entity): {f"{name}={value:.15g}" for name, value in limits.items()}
        for entity, limits in quotas.items()
    }


def _entity_name(entity: QuotaEntity) -> str:
    return ",".join(f"{kind}={'<default>' if name is None else name}" for kind, name in sorted(entity))


def _broker_items(source: Cluster, target: Cluster, deadline: Deadline) -> Iterator[AccountItem]:
    for name, original, present in differences(_broker_settings(source, deadline), _broker_settings(target, deadline)):
        if original is not None:
            yield differing_item(AccountKind.SETTING, name, original.value, present.value if present else "unknown")


def _broker_settings(cluster: Cluster, deadline: Deadline) -> list[Config]:
    """Read the settings of the broker with the lowest id, with the retention in effect as `log.retention.ms`."""
    broker = Entity("broker", str(min(cluster.brokers)))
    described = describe_settings(cluster, broker, deadline.at_most(_BROKER_TIMEOUT_S), _NOTICED_BY_CLIENTS)
    configs = {config.name: config for config in described if config.name in _NOTICED_BY_CLIENTS}
    retentions = [
        config._replace(name="log.retention.ms", value=str(max(-1, int(config.value) * unit_ms)))
        for name, unit_ms in _RETENTION_UNITS_MS.items()
        if (config := configs.pop(name, None)) and config.value
    ]
    return [*configs.values(), *retentions[:1]]
