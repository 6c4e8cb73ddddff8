"""The settings of brokers that decide about access besides ACLs and passwords, as far as a broker shows them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.client.deadline import Deadline
    from logctl.client.routing import Cluster

SUPER_USERS: Final = "super.users"
ALLOW_WITHOUT_ACL: Final = "allow.everyone.if.no.acl.found"


class AuthorizerSettings(NamedTuple):
    """What counts besides ACLs; None where it is not known. `parses_hosts`: the brokers match ranges, and do not
    compare the host of an ACL as text."""

    super_users: frozenset[str] | None = frozenset()
    allow_without_acl: bool | None = False
    parses_hosts: bool | None = True


def read_settings(cluster: Cluster, deadline: Deadline) -> AuthorizerSettings:
    """Return the authorizer's settings on one of the brokers, as far as it shows them."""
    settings = _broker_settings(cluster, deadline, [SUPER_USERS, ALLOW_WITHOUT_ACL])
    if settings is None:
        return AuthorizerSettings(None, None)
    users, default = settings.get(SUPER_USERS, ""), settings.get(ALLOW_WITHOUT_ACL, "false")
    return AuthorizerSettings(
        None if users is None else frozenset(name.strip() for name in users.split(";") if name.strip()),
        None if default is None else default.strip().lower() == "true",
    )


def enabled_mechanisms(cluster: Cluster, deadline: Deadline) -> list[str] | None:
    """Return the SASL mechanisms that are enabled for any listener; None when the broker does not show them."""
    settings = _broker_settings(cluster, deadline, None) or {}
    lists = [value for name, value in settings.items() if name.endswith("sasl.enabled.mechanisms")]
    if not lists or None in lists:
        return None
    return sorted({name.strip().upper() for names in lists if names for name in names.split(",")})


def _broker_settings(cluster: Cluster, deadline: Deadline, names: Sequence[str] | None) -> dict[str, str | None] | None:
    from logctl.client.admin.configs import Entity, describe_settings

    if not cluster.brokers:
        cluster.refresh(deadline)
    broker = Entity("broker", str(min(cluster.brokers)))
    try:
        configs = describe_settings(cluster, broker, deadline.at_most(deadline.timeout_s / 4), names)
    except LogctlError:
        return None
    return {config.name: config.value for config in configs}
