"""logctl config: list, get, diff, set, unset, append, subtract settings of topics, brokers, groups and more.

What a command works with is imported when it runs: its help and its usage errors cost nothing but Typer.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from logctl.admin.configs.listing import DIFFERENCES, SETTINGS, DifferenceItem, SettingItem, setting_item, side_item
from logctl.admin.listings.listing import View
from logctl.cli.config.entities import (
    AllBrokers,
    Brokers,
    EntityDefault,
    EntityNames,
    EntityType,
    Groups,
    Ignored,
    Loggers,
    Metrics,
    Topics,
    TopicsMatching,
    named_by,
    with_apache_flags,
)
from logctl.cli.shell import output
from logctl.cli.shell.command import reading
from logctl.cli.shell.registered import ShellFlags, add_changes
from logctl.errors import LogctlError, OperationFailed, UsageError

if TYPE_CHECKING:
    from logctl.admin.configs.named import Named
    from logctl.admin.contexts.session import Session
    from logctl.client.configs import Config, Entity

_ENTITIES: Final[dict[str, tuple[Any, Any]]] = {
    "topic": (Topics, None),
    "topics_matching": (TopicsMatching, None),
    "broker": (Brokers, None),
    "all_brokers": (AllBrokers, False),
    "group": (Groups, None),
    "client_metrics": (Metrics, None),
    "broker_logger": (Loggers, None),
    "entity_type": (EntityType, None),
    "entity_name": (EntityNames, None),
    "entity_default": (EntityDefault, False),
    "as_apache": (Ignored, False),
}

Everything = Annotated[bool, typer.Option("--all", help="Also what holds by default or is inherited.")]
Names = Annotated[list[str] | None, typer.Argument(metavar="SETTING...", help="Names of settings.")]


def register(app: typer.Typer) -> None:
    """Add `logctl config`."""
    config = typer.Typer(
        no_args_is_help=True, help="Show, compare and change settings of topics, brokers, groups, loggers and metrics."
    )
    config.command("list")(list_command)
    config.command("ls", hidden=True)(list_command)
    config.command("get")(get_command)
    config.command("diff")(diff_command)
    add_changes(config, "config", _APACHE_FLAGS)
    app.add_typer(config, name="config")


def of_entities(command: Callable[..., Any]) -> Callable[..., Any]:
    """(session, Named, own flags) with the flags that select entities in place of `Named`."""
    own = list(inspect.signature(command).parameters.values())[2:]

    def with_flags(session: Session, **given: Any) -> Any:
        named = named_by(**{name: given.pop(name) for name in _ENTITIES})
        return command(session, named, **given)

    keyword = inspect.Parameter.KEYWORD_ONLY
    flags = [
        inspect.Parameter(name, keyword, default=default, annotation=f"_ENTITIES[{name!r}][0]")
        for name, (_, default) in _ENTITIES.items()
    ]
    session = inspect.Parameter("session", inspect.Parameter.POSITIONAL_OR_KEYWORD)
    parameters = [session, *(one.replace(kind=keyword) for one in own), *flags]
    with_flags.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]
    with_flags.__name__, with_flags.__doc__ = command.__name__, command.__doc__
    return with_flags


# -- showing -----------------------------------------------------------------------------------------------------------


@reading(SETTINGS)
@of_entities
def list_command(session: Session, named: Named, everything: Everything = False) -> View:
    """List what is set on topics, brokers, all brokers, groups, loggers or client metrics.

    Topics may be patterns. Replaces kafka-configs --describe, and with --all its --all.

    \b
    Example:
      logctl config list --topic orders --all -o wide
    """
    found, failures = _described(session, named)
    items = [
        setting_item(entity, config)
        for entity, configs in found.items()
        for config in configs
        if everything or config.is_set
    ]
    return _shown(session, items, failures, several=len(found) + len(failures) != 1)


@reading(SETTINGS)
@of_entities
def get_command(session: Session, named: Named, names: Names = None) -> View:
    """Show what holds for a setting, wherever it comes from; of a single one the value alone.

    \b
    Example:
      logctl config get --topic orders retention.ms
    """
    wanted = list(dict.fromkeys(names or ()))
    if not wanted:
        raise UsageError("no setting was named", "`logctl config list --all` shows every one")
    found, failures = _described(session, named)
    items = []
    for entity, configs in found.items():
        known = {config.name: config for config in configs}
        for name in wanted:
            if name in known:
                items.append(setting_item(entity, known[name]))
            else:
                failures[f"{entity}: {name}"] = _unknown(entity, name, known)
    if not items and failures:
        raise next(iter(failures.values()))
    view = _shown(session, items, failures, several=len(found) + len(failures) != 1)
    if len(items) == 1 and not failures:
        return view._replace(plain="(not shown)" if items[0]["sensitive"] else items[0]["value"] or "")
    return view


def _described(session: Session, named: Named) -> tuple[dict[Entity, list[Config]], dict[str, LogctlError]]:
    """The settings of each of those named, and why others' could not be had. Raises that when there are none at all."""
    from logctl.client.configs import describe_each

    entities = named.found(session)
    gathered = describe_each(session.cluster, entities, session.deadline)
    failures = {str(entity): error for entity, error in gathered.missing.items()}
    if failures and not gathered.answers:
        raise next(iter(failures.values()))
    return {entity: gathered.answers[entity] for entity in entities if entity in gathered.answers}, failures


def _shown(session: Session, items: list[SettingItem], failures: Mapping[str, LogctlError], *, several: bool) -> View:
    """The listing; the entity is a column only when there may be several."""
    view = SETTINGS.view(items, failures, cluster_id=_cluster_id(session))
    if several:
        return view
    return view._replace(columns=[SETTINGS.columns[0]._replace(wide=True), *SETTINGS.columns[1:]])


def _cluster_id(session: Session) -> str | None:
    return session.cluster.cluster_id or session.cluster.refresh(session.deadline).cluster_id


def _unknown(entity: Entity, name: str, known: Mapping[str, Config]) -> LogctlError:
    from logctl.client.names import near_names

    near = near_names(name, known)
    hint = f"did you mean {' or '.join(near)}?" if near else f"see `logctl config list --all` for what {entity} has"
    return OperationFailed(f"{entity} {entity.has} no setting {name}", hint)


# -- comparing ---------------------------------------------------------------------------------------------------------


@reading(DIFFERENCES)
@of_entities
def diff_command(
    session: Session,
    named: Named,
    to_context: Annotated[
        str | None, typer.Option("--to-context", metavar="NAME", help="Compare with the cluster of that context.")
    ] = None,
    to_bootstrap: Annotated[
        str | None, typer.Option("--to-bootstrap", metavar="HOST:PORT", help="Compare with the cluster there.")
    ] = None,
) -> View:
    """Show in which settings two topics, two brokers, or a topic here and in another cluster differ.

    Name two of a kind, or one (or two, the second for there) with --to-context or --to-bootstrap.

    \b
    Example:
      logctl config diff --topic orders --topic payments
    """
    from logctl.admin.configs.diff import differences
    from logctl.client.configs import describe_each

    entities = named.found(session)
    elsewhere = to_context is not None or to_bootstrap is not None
    if named.every is not None or len(entities) > 2 or (len(entities) < 2 and not elsewhere):
        raise UsageError(
            "two things are compared, and "
            + (f"{len(entities)} were named" if len(entities) != 1 else "only one was named"),
            "name two, or one with --to-context or --to-bootstrap",
        )
    left, right = entities[0], entities[-1]
    asked = describe_each(session.cluster, [left] if elsewhere else [left, right], session.deadline)
    for error in asked.missing.values():
        raise error
    there = _elsewhere(session, right, to_context, to_bootstrap) if elsewhere else asked.answers[right]
    items: list[DifferenceItem] = [
        {
            "name": one.name,
            "left": side_item(one.left),
            "right": side_item(one.right),
            "sensitive": any(config is not None and config.sensitive for config in (one.left, one.right)),
        }
        for one in differences(asked.answers[left], there)
    ]
    where = f" of {to_context or to_bootstrap}" if elsewhere else ""
    if not items:
        output.note(f"{left} and {right}{where} have the same settings")
    return DIFFERENCES.view(items, cluster_id=_cluster_id(session), left=str(left), right=f"{right}{where}")


def _elsewhere(session: Session, entity: Entity, to_context: str | None, to_bootstrap: str | None) -> list[Config]:
    """The settings of an entity of another cluster, reached as this one is unless a context is given."""
    from logctl.admin.contexts.session import ClusterTarget
    from logctl.client.configs import describe_settings

    if to_context is not None and to_bootstrap is not None:
        raise UsageError("the other cluster is named by --to-context or --to-bootstrap, not both")
    target = ClusterTarget(context=to_context) if to_context else session.target._replace(bootstrap=to_bootstrap)
    with session.elsewhere(target) as other:
        return describe_settings(other.cluster, entity, other.deadline)


# -- changing ----------------------------------------------------------------------------------------------------------


def _set_as_apache(
    arguments: dict[str, Any],
    *,
    entity_type: EntityType = None,
    entity_name: EntityNames = None,
    entity_default: EntityDefault = False,
    as_apache: Ignored = False,
    add_config: Annotated[list[str] | None, typer.Option("--add-config", metavar="A=B,C=[D,E]", hidden=True)] = None,
) -> dict[str, Any]:
    """kafka-configs --alter --add-config --delete-config."""
    from logctl.admin.configs.input import apache_pairs

    pairs = [pair for text in add_config or () for pair in apache_pairs(text)]
    arguments["settings"] = [*(arguments["settings"] or ()), *pairs]
    arguments["delete_config"] = _split_names(arguments["delete_config"])
    return with_apache_flags(arguments, entity_type=entity_type, entity_name=entity_name, entity_default=entity_default)


def _unset_as_apache(
    arguments: dict[str, Any],
    *,
    entity_type: EntityType = None,
    entity_name: EntityNames = None,
    entity_default: EntityDefault = False,
    as_apache: Ignored = False,
    delete_config: Annotated[list[str] | None, typer.Option("--delete-config", metavar="A,B", hidden=True)] = None,
) -> dict[str, Any]:
    """kafka-configs --alter --delete-config."""
    arguments["settings"] = [*(arguments["settings"] or ()), *_split_names(delete_config)]
    return with_apache_flags(arguments, entity_type=entity_type, entity_name=entity_name, entity_default=entity_default)


def _split_names(lists: list[str] | None) -> list[str]:
    return [name.strip() for text in lists or () for name in text.split(",") if name.strip()]


_APACHE_FLAGS: Final[dict[str, ShellFlags]] = {
    "set": _set_as_apache,
    "unset": _unset_as_apache,
    "append": with_apache_flags,
    "subtract": with_apache_flags,
}
