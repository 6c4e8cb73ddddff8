"""The settings of brokers that decide about access besides ACLs and passwords, as far as a broker shows them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.config_values import is_true
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.client.deadline import Deadline
    from logctl.client.routing import Cluster

SUPER_USERS: Final = "super.users"
ALLOW_WITHOUT_ACL: Final = "allow.everyone.if.no.acl.found"
_AUTHORIZER: Final = "authorizer.class.name"
_APACHE_PACKAGES: Final = ("org.apache.kafka.", "kafka.security.")


class AuthorizerSettings(NamedTuple):
    """What counts besides ACLs; None where it is not known. `parses_hosts`: the brokers match ranges, and do not
    compare the host of an ACL as text. `doubt`: why the ACLs may not decide about access, if the authorizer is not
    Apache Kafka's. `is_listed`: a broker has listed its settings, so an unknown one was given and is hidden."""

    super_users: frozenset[str] | None = frozenset()
    allow_without_acl: bool | None = False
    parses_hosts: bool | None = True
    doubt: str = ""
    is_listed: bool = True


def read_settings(cluster: Cluster, deadline: Deadline) -> AuthorizerSettings:
    """Return the authorizer's settings on one of the brokers, as far as it shows them."""
    settings = _broker_settings(cluster, deadline, [SUPER_USERS, ALLOW_WITHOUT_ACL, _AUTHORIZER])
    doubt = _doubt(cluster, (settings or {}).get(_AUTHORIZER), deadline)
    if settings is None:
        return AuthorizerSettings(None, None, doubt=doubt, is_listed=False)
    users, default = settings.get(SUPER_USERS, ""), settings.get(ALLOW_WITHOUT_ACL, "false")
    return AuthorizerSettings(
        None if users is None else frozenset(name.strip() for name in users.split(";") if name.strip()),
        None if default is None else is_true(default),
        doubt=doubt,
    )


def _doubt(cluster: Cluster, authorizer: str | None, deadline: Deadline) -> str:
    from logctl.client.description import Trait, description_of

    description = description_of(cluster, deadline)
    fact = description.fact(Trait.ACLS_ALONE)
    if obstacle := fact.obstacle or description.fact(Trait.ACLS).obstacle:
        return obstacle
    if fact.is_offered and (not authorizer or "." not in authorizer or authorizer.startswith(_APACHE_PACKAGES)):
        return ""
    return "this cluster's authorizer may also decide by roles or super users that no ACL shows"


def enabled_mechanisms(cluster: Cluster, deadline: Deadline) -> list[str] | None:
    """Return the SASL mechanisms that are enabled for any listener; None when the broker does not show them."""
    return mechanisms_in(_broker_settings(cluster, deadline, None) or {})


def mechanisms_in(settings: Mapping[str, str | None]) -> list[str] | None:
    """Do the same as `enabled_mechanisms` with a broker's settings."""
    lists = [value for name, value in settings.items() if name.endswith("sasl.enabled.mechanisms")]
    if not lists or None in lists:
        return None
    return sorted({name.strip().upper() for names in lists if names for name in names.split(",")})


class QuotaSettings(NamedTuple):
    """`is_anonymous`: it is certain that no client has a user. `window_s`: the time over which a rate is measured."""

    is_anonymous: bool
    window_s: int


def read_quota_settings(cluster: Cluster, deadline: Deadline) -> QuotaSettings:
    """Return the settings of one broker that decide what a quota does; Kafka's defaults if they are not shown."""
    settings = _broker_settings(cluster, deadline, None) or {}
    samples, sample_s = settings.get("quota.window.num") or 11, settings.get("quota.window.size.seconds") or 1
    return QuotaSettings(lacks_logins(settings), max(1, int(samples) - 1) * int(sample_s))


def lacks_logins(settings: Mapping[str, str | None]) -> bool:
    """Return whether a broker's settings prove that none of its listeners for clients identifies a user."""

    def entries(name: str) -> list[str]:
        return [entry.strip().upper() for entry in (settings.get(name) or "").split(",") if entry.strip()]

    def values(name: str) -> set[str | None]:
        """Return the general value, if there is one, and the values of single listeners; None for a hidden value."""
        return {value for key, value in settings.items() if key.endswith(f".{name}") or (key == name and value)}

    protocols = dict(entry.partition(":")[::2] for entry in entries("listener.security.protocol.map"))
    names = {entry.partition(":")[0] for entry in entries("listeners")} - {*entries("controller.listener.names")}
    anonymous = ("PLAINTEXT", "SSL") if values("ssl.client.auth") == {"none"} else ("PLAINTEXT",)
    is_usual = all((name or "").endswith(".DefaultKafkaPrincipalBuilder") for name in values("principal.builder.class"))
    return bool(names) and is_usual and all(protocols.get(name, name) in anonymous for name in names)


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
