"""What kafka-configs --describe prints."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from logctl.cli.apache.configured_entities import QUOTA_KINDS, ConfiguredEntity
from logctl.cli.apache.session import topic_exists
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.configs import Config

_SOURCES: Final = {
    "topic": "DYNAMIC_TOPIC_CONFIG",
    "broker": "DYNAMIC_BROKER_CONFIG",
    "all brokers": "DYNAMIC_DEFAULT_BROKER_CONFIG",
    "settings file": "STATIC_BROKER_CONFIG",
    "default": "DEFAULT_CONFIG",
    "logger": "DYNAMIC_BROKER_LOGGER_CONFIG",
    "client metrics": "DYNAMIC_CLIENT_METRICS_CONFIG",
    "group": "DYNAMIC_GROUP_CONFIG",
}
_NAMES: Final = {"user": "user-principal", "client-id": "client-id", "ip": "ip"}


def describe(session: Session, entities: Sequence[ConfiguredEntity], *, every: bool) -> None:
    """`every`: defaults too."""
    if entities[0].type in QUOTA_KINDS:
        _describe_quotas(session, entities)
        if [one.type for one in entities] == ["users"] and entities[0].name != "":
            _describe_passwords(session, entities[0].name)
        return
    for entity in _each(session, entities[0]):
        _describe_settings(session, entity, every=every)


# -- settings ----------------------------------------------------------------------------------------------------------


def _each(session: Session, entity: ConfiguredEntity) -> Iterator[ConfiguredEntity]:
    """Every entity of the type, where none is named."""
    from logctl.client.admin.configs import existing

    if entity.name is not None:
        yield entity
        return
    for one in existing(session.cluster, _kind(entity), session.deadline):
        yield ConfiguredEntity(entity.type, one.name)
    if entity.type == "brokers":
        yield ConfiguredEntity("brokers", "")


def _kind(entity: ConfiguredEntity) -> str:
    """The word for it in `admin/configs`."""
    return entity.type if entity.type == "client-metrics" else entity.singular


def _describe_settings(session: Session, entity: ConfiguredEntity, *, every: bool) -> None:
    from logctl.client.admin.configs import ALL_BROKERS, Entity, describe_settings

    asked = Entity(_kind(entity), entity.name) if entity.name else ALL_BROKERS
    if entity.name and _is_unknown(session, entity):
        print(f"The {entity.singular} '{entity.name}' doesn't exist and doesn't have dynamic config.")
        return
    if not entity.name:
        print(f"Default configs for {entity.type} in the cluster are:")
    else:
        print(f"{'All' if every else 'Dynamic'} configs for {entity.singular} {entity.name} are:")
    for config in describe_settings(session.cluster, asked, session.deadline):
        if every or config.is_set:
            print(_line(config))


def _is_unknown(session: Session, entity: ConfiguredEntity) -> bool:
    """Whether the cluster has no entity of this name."""
    from logctl.client.admin.configs import existing

    if entity.type == "topics":
        return not topic_exists(session, entity.name or "")
    try:
        known = [one.name for one in existing(session.cluster, _kind(entity), session.deadline)]
    except LogctlError:
        return False  # the cluster does not list them
    if entity.name not in known and entity.type == "groups":
        from logctl.admin.groups.groups import group_names

        known += group_names(session.cluster, session.deadline)
    return entity.name not in known


def _line(config: Config) -> str:
    """'  retention.ms=60000 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=60000}'."""
    layers = ", ".join(f"{_SOURCES.get(one.source, one.source)}:{one.name}={_text(one.value)}" for one in config.layers)
    return f"  {config.name}={_text(config.value)} sensitive={str(config.sensitive).lower()} synonyms={{{layers}}}"


def _text(value: str | None) -> str:
    return "null" if value is None else value


# -- quotas and passwords ----------------------------------------------------------------------------------------------


def _describe_quotas(session: Session, entities: Sequence[ConfiguredEntity]) -> None:
    from logctl.admin.quotas.quotas import list_quotas

    wanted: Mapping[str, str | None] = {QUOTA_KINDS[one.type]: one.name for one in entities}
    for quota in list_quotas(session.cluster, session.deadline):
        parts = dict(quota.subject.parts)
        if parts.keys() == wanted.keys() and all(
            name is None or name == (parts[kind] or "") for kind, name in wanted.items()
        ):
            subject = ", ".join(
                f"the default {_NAMES[kind]}" if name is None else f"{_NAMES[kind]} '{name}'"
                for kind, name in quota.subject.parts
            )
            limits = ", ".join(f"{key}={java_double(value)}" for key, value in quota.limits.items())
            print(f"Quota configs for {subject} are {limits}")


def java_double(value: float) -> str:
    """The number as Java writes it: 10.0, 1.048576E7."""
    if value == 0 or 1e-3 <= abs(value) < 1e7:
        return repr(float(value))
    shortest = next(text for size in range(18) if float(text := f"{value:.{size}e}") == value)
    digits, _, exponent = shortest.partition("e")
    return f"{digits if '.' in digits else digits + '.0'}E{int(exponent)}"


def _describe_passwords(session: Session, user: str | None) -> None:
    from logctl.client.admin.users import list_users

    names = None if user is None else [user]
    for one in list_users(session.cluster, session.deadline, names).users:
        credentials = ", ".join(f"{mechanism}=iterations={count}" for mechanism, count in one.mechanisms.items())
        print(f"SCRAM credential configs for user-principal '{one.name}' are {credentials}")
