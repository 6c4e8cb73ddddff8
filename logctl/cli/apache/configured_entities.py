"""kafka-configs: the entities that its options select."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.cli.apache.failures import ScriptFailure
from logctl.cli.apache.options import GivenOptions

_FLAGS: Final = {
    "topic": "topics", "client": "clients", "user": "users", "broker": "brokers", "broker-logger": "broker-loggers",
    "ip": "ips", "client-metrics": "client-metrics", "group": "groups",
}  # fmt: skip
_DEFAULTS: Final = {
    "client-defaults": "clients", "user-defaults": "users", "broker-defaults": "brokers", "ip-defaults": "ips"
}  # fmt: skip
_TYPES: Final = (
    "broker-loggers", "topics", "clients", "users", "brokers", "ips", "client-metrics", "groups"
)  # fmt: skip
QUOTA_KINDS: Final = {"users": "user", "clients": "client-id", "ips": "ip"}
"""Types whose settings are quotas -> their kind in `admin/access`."""


class ConfiguredEntity(NamedTuple):
    """`name` None: every entity of the type; empty: its default."""

    type: str
    name: str | None = None

    @property
    def singular(self) -> str:
        return self.type.removesuffix("s")


def entities_of(given: GivenOptions) -> list[ConfiguredEntity]:
    """What is meant, in order: a name belongs to the type before it. Raises ScriptFailure."""
    found: list[ConfiguredEntity] = []
    names: list[str] = []
    for option, value in given.pairs:
        if value == "" and (option == "entity-name" or option in _FLAGS):
            raise ScriptFailure(f"--{option} is empty; to select the default entity, use --entity-default")
        if option == "entity-type":
            found.append(ConfiguredEntity(value or ""))
        elif option in ("entity-name", "entity-default"):
            names.append(value or "")
        elif option in _FLAGS:
            given.text(option)
            found.append(ConfiguredEntity(_FLAGS[option], value))
        elif option in _DEFAULTS:
            found.append(ConfiguredEntity(_DEFAULTS[option], ""))
    if not found:
        raise ScriptFailure("At least one entity type must be specified")
    _check_types(found)
    if given.one_of(("entity-type", "entity-name", "entity-default")) and given.one_of((*_FLAGS, *_DEFAULTS)):
        raise ScriptFailure("--entity-{type,name,default} should not be used in conjunction with specific entity flags")
    if len(names) > len(found):
        raise ScriptFailure("An entity name must be specified for every entity type")
    if "" in names and found[0].type not in _DEFAULTS.values():
        raise ScriptFailure(f"--entity-default must not be specified with {found[0].type}")
    unnamed = iter(names)
    return [one if one.name is not None else one._replace(name=next(unnamed, None)) for one in found]


def _check_types(found: Sequence[ConfiguredEntity]) -> None:
    for entity in found:
        if entity.type not in _TYPES:
            raise ScriptFailure(
                f"Invalid entity type {entity.type}, the entity type must be one of {', '.join(_TYPES)} with a "
                "--bootstrap-server or --bootstrap-controller argument"
            )
    types = [entity.type for entity in found]
    if len(set(types)) < len(types):
        twice = ",".join(sorted({one for one in types if types.count(one) > 1}))
        raise ScriptFailure(f"Duplicate entity type(s) specified: {twice}")
    if len(types) > 1 and set(types) != {"users", "clients"}:
        raise ScriptFailure("Only 'users' and 'clients' entity types may be specified together")
