"""The plugins of a Connect worker: their settings, which of these are passwords, and validation."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final
from weakref import WeakKeyDictionary

from logctl.client.names import near_names
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.services.connect.admin.rest import ConnectApi, NotFound, segment
from logctl.services.connect.model.masked_texts import masked_text
from logctl.services.connect.model.masking import MaskingRules, secrets_in

CLASS: Final = "connector.class"
_NESTED_PLUGIN: Final = re.compile(r"((?:key|value|header)\.converter)|((?:transforms|predicates)\..+)\.type")

Definitions = Mapping[str, Mapping[str, Any]]
"""The name of a setting -> its type, default, importance and documentation."""
_known: WeakKeyDictionary[object, dict[str, Definitions]] = WeakKeyDictionary()
"""By client, so for as long as its session lasts."""


def list_plugins(api: ConnectApi, *, connectors_only: bool = False) -> list[dict[str, Any]]:
    plugins: list[dict[str, Any]] = api.get(f"/connector-plugins?connectorsOnly={str(connectors_only).lower()}", list)
    return plugins


def definitions_of(api: ConnectApi, plugin: str) -> Definitions:
    """The settings of a plugin; none for a plugin that is not installed."""
    known = _known.setdefault(api.service, {})
    if plugin not in known:
        found = api.find(f"/connector-plugins/{segment(plugin)}/config", list)
        known[plugin] = {entry["name"]: entry for entry in (_by_validation(api, plugin) if found is None else found)}
    return known[plugin]


def _by_validation(api: ConnectApi, plugin: str) -> list[Any]:
    """Workers before Apache Kafka 3.2 describe a connector's settings only in the result of a validation."""
    if not any(_is_named(entry["class"], plugin) for entry in list_plugins(api, connectors_only=True)):
        return []
    return [entry["definition"] for entry in _validation(api, {CLASS: plugin, "topics": "any"}) if entry["definition"]]


def _is_named(class_name: str, plugin: str) -> bool:
    simple = class_name.rpartition(".")[2]
    return plugin in (class_name, simple, simple.removesuffix("Connector"))


def plugins_in(config: Mapping[str, str]) -> dict[str, str]:
    """The connector's class, converters, transformations and predicates, by the prefix of their settings."""
    matches = ((_NESTED_PLUGIN.fullmatch(name), value.strip()) for name, value in config.items())
    nested = {f"{match[1] or match[2]}.": value for match, value in matches if match and value}
    return ({"": config[CLASS].strip()} if config.get(CLASS, "").strip() else {}) | nested


def password_names(api: ConnectApi, plugin: str) -> list[str] | None:
    """None where the worker does not reveal the types of the plugin's settings."""
    try:
        return [name for name, entry in definitions_of(api, plugin).items() if entry.get("type") == "PASSWORD"]
    except AccessDenied, OperationFailed:
        return None


def rules_from(
    config: Mapping[str, str], by_plugin: Mapping[str, list[str] | None], of_context: MaskingRules
) -> MaskingRules:
    """The context's rules, with the passwords of the plugins that the settings name."""
    found = {prefix: by_plugin.get(plugin, []) for prefix, plugin in plugins_in(config).items()}
    passwords = frozenset(prefix + name for prefix, names in found.items() for name in names or ())
    return of_context._replace(passwords=passwords, are_types_unknown=None in found.values())


def masking_rules(api: ConnectApi, config: Mapping[str, str]) -> MaskingRules:
    by_plugin = {plugin: password_names(api, plugin) for plugin in plugins_in(config).values()}
    return rules_from(config, by_plugin, api.context_rules)


def unknown_plugin(api: ConnectApi, plugin: str) -> OperationFailed | None:
    """The error for a plugin that the worker does not list."""
    installed = [entry["class"] for entry in list_plugins(api)]
    if any(_is_named(class_name, plugin) for class_name in installed):
        return None
    near = near_names(plugin.rpartition(".")[2], [class_name.rpartition(".")[2] for class_name in installed])
    hint = f"run {Command('connector plugins')} to list the installed plugins"
    if near:
        hint = f"did you mean the connector plugin {near[0]}?"
    return NotFound(f"the Connect worker has no plugin {plugin}", hint)


def validate(api: ConnectApi, config: Mapping[str, str], nulls: Iterable[str] = ()) -> None:
    """Have the worker check a connector's settings. Raises OperationFailed that names each invalid setting."""
    secrets = secrets_in(config, masking_rules(api, config))
    try:
        results = _validation(api, config, nulls)
    except OperationFailed as error:
        cause = unknown_plugin(api, config[CLASS].strip()) or error
        raise OperationFailed(f"connector {config['name']}: {cause.message}", cause.hint) from None
    names_by_error: dict[str, list[str]] = {}
    for value in (entry["value"] for entry in results if entry.get("value")):
        for message in value.get("errors") or ():
            names_by_error.setdefault(" ".join(masked_text(str(message), secrets).split()), []).append(value["name"])
    if names_by_error:
        errors = "; ".join(f"{', '.join(names)}: {message[:400]}" for message, names in names_by_error.items())
        plugin = config[CLASS].strip().rpartition(".")[2]
        hint = f"{Command(t'connector settings {plugin}')} lists the plugin's settings"
        raise OperationFailed(f"connector {config['name']} has invalid settings: {errors}", hint)


def _validation(api: ConnectApi, config: Mapping[str, str], nulls: Iterable[str] = ()) -> list[Any]:
    path = f"/connector-plugins/{segment(config[CLASS].strip())}/config/validate"
    secrets = secrets_in(config, masking_rules(api, config)) if "name" in config else ()
    return list(api.send("PUT", path, {**dict.fromkeys(nulls), **config}, secrets, repeatable=True)["configs"])
