"""Sets and removes the fields of a context, and describes the difference."""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.contexts.contexts import COLOURS, GUARDS, Context, command_config_of
from logctl.admin.contexts.properties import anchored, from_file, from_flags, shown
from logctl.admin.contexts.property_names import ALIASES
from logctl.admin.contexts.routes import with_route
from logctl.client.connection.client import parse_addresses
from logctl.common.errors import UsageError

OPTION_FIELDS: Final = {
    "bootstrap-server": "bootstrap_servers",
    "command-config": "command_config",
    "cluster-id": "cluster_id",
    "colour": "colour",
    "guard": "guard",
    "rules": "rules",
    "backup-store": "backup_store",
    "ssh": "ssh",
    "proxy": "proxy",
    "proxy-password": "proxy_password",
}
"""The name of an option with a single value -> its field of Context."""


class ContextOptions(NamedTuple):
    """The options of `context add` and `context set`, as typed. None: not given."""

    bootstrap_servers: str | None = None
    properties: Sequence[str] | None = None
    command_config: str | None = None
    cluster_id: str | None = None
    colour: str | None = None
    guard: str | None = None
    rules: str | None = None
    backup_store: str | None = None
    ssh: str | None = None
    proxy: str | None = None
    proxy_password: str | None = None
    mappings: Sequence[str] | None = None

    def refuse_empty(self, name: str) -> None:
        """Raise UsageError for an option without a value, as an unset variable leaves it."""
        for option, field in OPTION_FIELDS.items():
            if getattr(self, field) == "":
                hint = f"give a value, or remove the field with `logctl context unset {name} {option}`"
                raise UsageError(f"the value of --{option} is empty", hint)


def with_options(context: Context, options: ContextOptions) -> Context:
    """Return the context with the given options; its other fields, properties and mappings stay. Raises UsageError."""
    from logctl.tier.location import url_of

    for option, value, choices in (("guard", options.guard, GUARDS), ("colour", options.colour, COLOURS)):
        if value is not None and value not in choices:
            raise UsageError(f"--{option} must be one of {', '.join(choices)}; got {value!r}")
    properties = {given.name: anchored(given.name, given.value) for given in from_flags(options.properties or ())}
    if command_config := _absolute(options.command_config, "--command-config"):
        from_file(command_config)
    if options.bootstrap_servers:
        parse_addresses(options.bootstrap_servers)
    return with_route(context, options.ssh, options.proxy, options.proxy_password, options.mappings or ())._replace(
        bootstrap_servers=options.bootstrap_servers or context.bootstrap_servers,
        properties=_without_properties(context.properties, properties) | properties,
        command_config=command_config or context.command_config,
        cluster_id=options.cluster_id or context.cluster_id,
        colour=options.colour or context.colour,
        guard=options.guard or context.guard,
        rules=_absolute(options.rules, "--rules") or context.rules,
        backup_store=context.backup_store if options.backup_store is None else url_of(options.backup_store),
    )


def _absolute(path: str | None, option: str) -> str | None:
    if path == "":
        raise UsageError(f"{option} names no file", f"give a file, or leave {option} out")
    return path and os.path.abspath(os.path.expanduser(path))


def _without_properties(properties: Mapping[str, str], names: Collection[str]) -> dict[str, str]:
    """Remove properties, under both Apache's and librdkafka's name."""
    removed = {ALIASES.get(name, name) for name in names}
    return {name: value for name, value in properties.items() if ALIASES.get(name, name) not in removed}


def without_fields(
    context: Context, fields: Sequence[str], properties: Sequence[str], addresses: Sequence[str]
) -> Context:
    """Return the context without these fields, properties and mapped addresses. Raises UsageError."""
    if any("=" in name for name in (*fields, *properties, *addresses)):
        raise UsageError("`context unset` takes names without values", "leave out '=' and the value")
    for name in properties:
        if _without_properties(context.properties, [name]) == context.properties:
            hint = f"the context's own properties are: {', '.join(context.properties) or 'none'}"
            raise UsageError(f"context {context.name} does not set the property {name}", hint)
    for address in addresses:
        if address not in context.address_map:
            hint = f"the mapped addresses are: {', '.join(context.address_map) or 'none'}"
            raise UsageError(f"context {context.name} does not map {address}", hint)
    context = context._replace(**{field: Context._field_defaults[field] for field in map(_field_named, fields)})
    return context._replace(
        properties=_without_properties(context.properties, properties),
        proxy_password=context.proxy_password if context.proxy else None,
        address_map={address: to for address, to in context.address_map.items() if address not in addresses},
    )


def _field_named(word: str) -> str:
    """Return the field for the name of an option, or for its name in the file."""
    field = OPTION_FIELDS.get("colour" if word == "color" else word, word)
    if field not in OPTION_FIELDS.values():
        hint = f"choose from {', '.join(OPTION_FIELDS)}; or use -X NAME or --unmap-address ADVERTISED"
        raise UsageError(f"{word!r} is not a field that can be unset", hint)
    return field


def has_address(context: Context) -> bool:
    """Return whether the context names a broker, a machine or a service. Raises UsageError for an unreadable file."""
    names = ("bootstrap.servers", "metadata.broker.list", "connect.url", "schema.registry.url")
    if context.bootstrap_servers or context.nodes or any(map(context.properties.get, names)):
        return True
    in_file = from_file(context.command_config)[0] if context.command_config else ()
    return any(given.name == "bootstrap.servers" and given.value for given in in_file)


def differences(before: Context, after: Context) -> Iterator[str]:
    """Yield a line for each field, property and mapping that differs, with secrets hidden."""
    old, new = _entries(before), _entries(after)
    for name in old | new:
        if old.get(name) != new.get(name):
            yield f"{name}: {_shown(name, old.get(name))} -> {_shown(name, new.get(name))}"


def _entries(context: Context) -> dict[str, str | None]:
    return {
        **{option: getattr(context, field) for option, field in OPTION_FIELDS.items()},
        "command-config": command_config_of(context),  # an inventory's login depends on other fields
        **context.properties,
        **{f"map-address {address}": to for address, to in context.address_map.items()},
    }


def _shown(name: str, value: str | None) -> str:
    return "(not set)" if value is None else re.sub(r"(://[^/:@,]*):[^,]*@", r"\1:***@", shown(name, value))
