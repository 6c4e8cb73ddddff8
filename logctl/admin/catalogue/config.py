"""Show, compare and change settings of topics, brokers, groups, loggers and client metrics."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import nullcontext
from functools import wraps
from inspect import signature
from typing import TYPE_CHECKING, Annotated, Any, Final

from logctl.admin.catalogue.read_registry import read
from logctl.admin.changes.arguments import Argument, ChangeArgument, fields_of
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.configs.listing import (
    DIFFERENCES,
    SETTINGS,
    SettingItem,
    list_hint,
    setting_item,
    with_readable_values,
)
from logctl.admin.listings.listing import View
from logctl.admin.listings.wording import with_noun
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.unused_options import warn_of_unused
from logctl.security.secrets import looks_secret

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.configs.named import Named
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.configs import Config, Entity

Names = Annotated[tuple[str, ...], Argument("Names of the settings to reset.", "SETTING")]
Entries = Annotated[
    Mapping[str, str],
    Argument(
        "A setting whose value is a list, and the comma-separated entries to add or remove.",
        "SETTING=VALUE",
        missing="no setting was named",
    ),
]

_APACHE_TYPES: Final = {
    "topics": "topic",
    "brokers": "broker",
    "broker-loggers": "broker-logger",
    "groups": "group",
    "client-metrics": "client-metrics",
}
_ELSEWHERE: Final = {"users": "`logctl user` and `logctl quota`", "clients": "`logctl quota`", "ips": "`logctl quota`"}


# -- reads -------------------------------------------------------------------------------------------------------------


def apache_kind(entity_type: str | None, entity_default: bool) -> str:
    """The kind of entity that --entity-type names. Raises UsageError."""
    if entity_type in _ELSEWHERE:
        raise UsageError(f"`logctl config` does not accept --entity-type {entity_type}: use {_ELSEWHERE[entity_type]}")
    kind = _APACHE_TYPES.get(entity_type or "")
    if kind is None:
        raise UsageError(f"--entity-type {entity_type or '?'}: expected one of {', '.join(_APACHE_TYPES)}")
    if entity_default and kind != "broker":
        raise UsageError(
            f"--entity-default: the entity type '{entity_type}' has no default entity",
            "use --entity-default only with --entity-type brokers",
        )
    return kind


def _selected(
    session: Session,
    *,
    entity_type: Annotated[str | None, Argument("Entity type, such as topics or brokers.", hidden=True)] = None,
    entity_name: Annotated[tuple[str, ...], Argument("Name of the topic, broker or other entity.", hidden=True)] = (),
    entity_default: Annotated[bool, Argument("Select the cluster-wide broker defaults.", hidden=True)] = False,
    describe: Annotated[
        bool,
        Argument("Accepted for compatibility with kafka-configs; has no effect.", aliases=("--alter",), hidden=True),
    ] = False,
    **entities: Any,
) -> Named:
    """The entities that a read names; an entity type alone means all of that type. Raises UsageError."""
    from logctl.admin.configs.named import Named

    if entity_type is not None or entity_name or entity_default:
        kind = apache_kind(entity_type, entity_default)
        if entity_name:
            warn_of_unused(session.front_end.warn, "with --entity-name", {"--entity-default": entity_default})
            entities[kind.replace("-", "_")] += entity_name
        elif entity_default:
            entities["broker_defaults"] = True
        elif not any(entities.values()):
            return Named((), every=kind)
        else:
            condition = "without --entity-name, because other options select the entities"
            warn_of_unused(session.front_end.warn, condition, {"--entity-type": entity_type})
    return _named(**entities)


def _entity_arguments() -> tuple[ChangeArgument, ...]:
    return (*fields_of(_named), *fields_of(_selected))


@read(SETTINGS, example="--topic orders --all -o wide", shares=_entity_arguments)
def list_(
    session: Session,
    *,
    everything: Annotated[bool, Argument("Also list default and inherited settings.", option="--all")] = False,
    **selection: Any,
) -> View:
    """List the settings that are set on topics, brokers, groups, loggers or client metrics.

    Topic names may be shell patterns. Replaces kafka-configs --describe.
    """
    found, failures = _described(session, _selected(session, **selection))
    items = [
        setting_item(entity, config)
        for entity, configs in found.items()
        for config in configs
        if everything or config.is_set
    ]
    return _shown(items, failures, several=len(found) + len(failures) != 1)


@read(SETTINGS, example="--topic orders retention.ms", shares=_entity_arguments)
def get(
    session: Session,
    names: Annotated[
        tuple[str, ...],
        Argument(
            "Names of the settings to show.",
            "SETTING",
            missing_hint="to list the settings, use `config list --all` with --topic NAME, --broker ID or the like",
        ),
    ],
    **selection: Any,
) -> View:
    """Show the effective value of settings; for a single setting, print only the value.

    A setting that a topic inherits from brokers with different values gets a row for each value.
    """
    from logctl.admin.configs.inheritance import split_settings
    from logctl.client.admin.configs import ALL_BROKERS

    named = _selected(session, **selection)
    found, failures = _described(session, named)
    items = []
    remarks = []
    inheriting = [
        entity.name
        for entity, configs in found.items()
        if entity.kind == "topic" and any(config.name in names and not config.is_set for config in configs)
    ]
    split = split_settings(session.cluster, inheriting, list(names), session.deadline)
    for entity, configs in found.items():
        known = {config.name: config for config in configs}
        for name in dict.fromkeys(names):
            if entity.kind == "topic" and (entity.name, name) in split:
                for value, brokers in split[entity.name, name].items():
                    config = known[name]._replace(value=value, source=with_noun("broker", brokers, 99), layers=())
                    items.append(setting_item(entity, config))
            elif name in known:
                items.append(setting_item(entity, known[name]))
                if known[name].value is None and not known[name].sensitive:
                    remarks.append(_unset_remark(entity, known[name], known))
            elif entity != ALL_BROKERS or named.every is None:  # the common defaults have only what was set there
                failures[f"{entity}: {name}"] = _unknown(entity, name, known)
    if not items and failures:
        raise next(iter(failures.values()))
    view = _shown(items, failures, several=len(found) + len(failures) != 1)._replace(footnotes=remarks)
    if len(items) == 1 and not failures:
        return view._replace(plain="(not shown)" if items[0]["sensitive"] else items[0]["value"] or "")
    return view


def _unset_remark(entity: Entity, config: Config, known: Mapping[str, Config]) -> str:
    """Say that a setting has no value, and name the setting that applies in its place, if there is such a setting."""
    from logctl.admin.configs.inheritance import OTHER_UNITS

    in_other_units = [name for name in OTHER_UNITS if f"{name.rpartition('.')[0]}.ms" == config.name]
    others = [(name, value) for name, value, _ in config.layers]
    others += [(name, known[name].value) for name in in_other_units if name in known]
    instead = next((f"; {name}={value} applies instead" for name, value in others if value is not None), "")
    return f"{config.name} is not set for {entity}{instead}"


def _described(session: Session, named: Named) -> tuple[dict[Entity, list[Config]], dict[str, LogctlError]]:
    """The settings of each of those named, and why others' could not be had. Raises that when there are none at all."""
    from logctl.client.admin.configs import describe_each

    entities = named.found(session)
    gathered = describe_each(session.cluster, entities, session.deadline)
    failures = {str(entity): error for entity, error in gathered.missing.items()}
    if failures and not gathered.answers:
        raise next(iter(failures.values()))
    return {entity: gathered.answers[entity] for entity in entities if entity in gathered.answers}, failures


def _shown(items: list[SettingItem], failures: Mapping[str, LogctlError], *, several: bool) -> View:
    """The listing; the entity is a column only when there may be several."""
    view = SETTINGS.view(items, failures)._replace(overview=with_readable_values)
    if several:
        return view
    return view._replace(columns=[SETTINGS.columns[0]._replace(wide=True), *SETTINGS.columns[1:]])


def _unknown(entity: Entity, name: str, known: Mapping[str, Config]) -> LogctlError:
    from logctl.client.names import near_names
    from logctl.client.setting_releases import release_hint

    near = near_names(name, known)
    hint = list_hint()
    if near:
        hint = f"did you mean the setting {' or '.join(near)}?"
    return OperationFailed(f"{entity} {entity.has} no setting {name}", release_hint(name) or hint)


@read(DIFFERENCES, example="--topic orders --topic payments", shares=_entity_arguments)
def diff(
    session: Session,
    *,
    to_context: Annotated[
        str | None, Argument("Compare with the settings in the cluster of this context.", "NAME")
    ] = None,
    to_bootstrap: Annotated[
        str | None, Argument("Compare with the settings in the cluster at this address.", "HOST:PORT")
    ] = None,
    **selection: Any,
) -> View:
    """Show the settings that differ between two topics or two brokers, in one cluster or in two.

    Name two entities of the same type. With --to-context or --to-bootstrap, one name is enough; a second name refers to
    the other cluster, and a pattern compares each matching topic with the topic of the same name there.
    """
    from logctl.admin.configs.diff import compared_pair, namesake_differences
    from logctl.admin.contexts.session import ClusterTarget

    if to_context is not None and to_bootstrap is not None:
        raise UsageError("--to-context and --to-bootstrap cannot be combined")
    named, place = _selected(session, **selection), to_context or to_bootstrap
    target = ClusterTarget(context=to_context) if to_context else session.target._replace(bootstrap=to_bootstrap)
    with session.elsewhere(target) if place else nullcontext(session) as other:
        if place and named.has_patterns:
            left, right, items = "topics", "topics", namesake_differences(session, other, named)
        else:
            left, right, items = compared_pair(session, other, named)
    right += f" of {place}" if place else ""
    if not items:
        session.front_end.note(f"{left} and {right} have the same settings")
    view = DIFFERENCES.view(items, left=left, right=right)
    *others, entity = DIFFERENCES.columns
    return view._replace(columns=[entity._replace(wide=False), *others]) if place and named.has_patterns else view


# -- changes -----------------------------------------------------------------------------------------------------------


def _named(
    *,
    topic: Annotated[tuple[str, ...], Argument("Select this topic's settings.", "NAME")] = (),
    topics_matching: Annotated[
        tuple[str, ...], Argument("Select all topics that match this shell pattern.", "PATTERN")
    ] = (),
    broker: Annotated[tuple[str, ...], Argument("Select this broker's settings.", "ID")] = (),
    broker_defaults: Annotated[
        bool, Argument("Select the cluster-wide broker defaults, which per-broker settings override.")
    ] = False,
    group: Annotated[tuple[str, ...], Argument("Select this group's settings.", "NAME")] = (),
    client_metrics: Annotated[tuple[str, ...], Argument("Select this client metrics subscription.", "NAME")] = (),
    broker_logger: Annotated[tuple[str, ...], Argument("Select this broker's logger levels.", "ID")] = (),
) -> Named:
    from logctl.admin.configs.named import named_by

    names = {
        "topic": topic,
        "broker": broker,
        "group": group,
        "client-metrics": client_metrics,
        "broker-logger": broker_logger,
    }
    return named_by(names, topics_matching, broker_defaults)


def _of_entities(build: Callable[..., Unresolved]) -> Callable[..., Unresolved]:
    """The function with the arguments of `_named` in place of its first, which is given what they name."""
    entities = signature(_named).parameters

    @wraps(build)
    def whole(**given: Any) -> Unresolved:
        named = _named(**{name: given.pop(name) for name in entities if name in given})
        return build(named, **given)

    own = [*signature(build).parameters.values()][1:]
    whole.__signature__ = signature(build).replace(parameters=[*own, *entities.values()])  # type: ignore[attr-defined]
    return whole


@change(
    actions="config.change", risk=Risk.DESTRUCTIVE, example={"topic": ["orders"], "settings": {"retention.ms": "7d"}}
)
@_of_entities
def set_(
    named: Named,
    settings: Annotated[
        Mapping[str, str] | None,
        Argument("The settings to change, with their new values.", "SETTING=VALUE", is_secret_name=looks_secret),
    ] = None,
    *,
    delete_config: Annotated[
        tuple[str, ...], Argument("Reset this setting to its default or inherited value.", "SETTING")
    ] = (),
    add_config_file: Annotated[
        str | None, Argument("Read settings, such as passwords, from this .properties file.", "FILE")
    ] = None,
) -> Unresolved:
    """Change settings of topics, brokers or groups, and wait until the cluster reports the new values.

    Durations and sizes may have units: 7d, 10GiB. A change that deletes records, such as a shorter retention, needs
    confirmation. Other users can read a command line, so give a secret as env:NAME, file:PATH or prompt:, or use
    --add-config-file.

    Details:
    Replaces kafka-configs --alter --add-config.
    """
    from logctl.admin.configs.input import plain_settings
    from logctl.admin.configs.named import ChangeNamed

    for name in delete_config:
        if name in (settings or {}):
            raise UsageError(f"setting {name} is given both with a value and with --delete-config")
    return ChangeNamed(named, {**plain_settings(settings or {}), **dict.fromkeys(delete_config)}, add_config_file)


@change(actions="config.change", risk=Risk.DESTRUCTIVE, example={"topic": ["orders"], "settings": ["retention.ms"]})
@_of_entities
def unset(named: Named, settings: Names) -> Unresolved:
    """Reset settings to their default or inherited values.

    Replaces kafka-configs --alter --delete-config.
    """
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, dict.fromkeys(settings))


@change(
    actions="config.change",
    risk=Risk.DESTRUCTIVE,
    example={"topic": ["orders"], "settings": {"cleanup.policy": "compact"}},
)
@_of_entities
def append(named: Named, settings: Entries) -> Unresolved:
    """Add entries to list settings, such as cleanup.policy. Entries already present are skipped."""
    from logctl.admin.configs.changes import Append
    from logctl.admin.configs.input import entries
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, {name: Append(entries(value)) for name, value in settings.items()})


@change(
    actions="config.change",
    risk=Risk.DESTRUCTIVE,
    example={"topic": ["orders"], "settings": {"cleanup.policy": "compact"}},
)
@_of_entities
def subtract(named: Named, settings: Entries) -> Unresolved:
    """Remove entries from list settings, such as cleanup.policy."""
    from logctl.admin.configs.changes import Subtract
    from logctl.admin.configs.input import entries
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, {name: Subtract(entries(value)) for name, value in settings.items()})
