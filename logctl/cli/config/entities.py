"""The flags that name the entities of a `logctl config` command, and those of kafka-configs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final

import typer

from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.configs.named import Named

Topics = Annotated[
    list[str] | None, typer.Option("--topic", metavar="NAME", help="Select this topic's settings. May be repeated.")
]
TopicsMatching = Annotated[
    list[str] | None,
    typer.Option("--topics-matching", metavar="PATTERN", help="Select all topics that match this shell pattern."),
]
Brokers = Annotated[
    list[str] | None, typer.Option("--broker", metavar="ID", help="Select this broker's settings. May be repeated.")
]
AllBrokers = Annotated[
    bool,
    typer.Option(
        "--broker-defaults", help="Select the cluster-wide broker defaults, which per-broker settings override."
    ),
]
Groups = Annotated[
    list[str] | None, typer.Option("--group", metavar="NAME", help="Select this group's settings. May be repeated.")
]
Metrics = Annotated[
    list[str] | None, typer.Option("--client-metrics", metavar="NAME", help="Select this client metrics subscription.")
]
Loggers = Annotated[
    list[str] | None, typer.Option("--broker-logger", metavar="ID", help="Select this broker's logger levels.")
]
EntityType = Annotated[str | None, typer.Option("--entity-type", hidden=True)]
EntityNames = Annotated[list[str] | None, typer.Option("--entity-name", hidden=True)]
EntityDefault = Annotated[bool, typer.Option("--entity-default", hidden=True)]
Ignored = Annotated[bool, typer.Option("--describe", "--alter", hidden=True)]

_APACHE_TYPES: Final = {
    "topics": "topic",
    "brokers": "broker",
    "broker-loggers": "broker-logger",
    "groups": "group",
    "client-metrics": "client-metrics",
}
_ELSEWHERE: Final = {"users": "`logctl user` and `logctl quota`", "clients": "`logctl quota`", "ips": "`logctl quota`"}


def named_by(
    topic: list[str] | None = None,
    topics_matching: list[str] | None = None,
    broker: list[str] | None = None,
    all_brokers: bool = False,
    group: list[str] | None = None,
    client_metrics: list[str] | None = None,
    broker_logger: list[str] | None = None,
    entity_type: str | None = None,
    entity_name: list[str] | None = None,
    entity_default: bool = False,
    as_apache: bool = False,
) -> Named:
    """The entities whose settings the flags name. Raises UsageError when there are none, or of more than one kind."""
    from logctl.admin.configs import named

    names = {
        "topic": topic or [],
        "broker": broker or [],
        "group": group or [],
        "client-metrics": client_metrics or [],
        "broker-logger": broker_logger or [],
    }
    if entity_type is not None or entity_name or entity_default:
        kind = _apache_kind(entity_type, entity_default)
        if not (entity_name or entity_default or topics_matching or all_brokers or any(names.values())):
            return named.Named((), every=kind)
        names[kind] = [*names[kind], *(entity_name or ())]
        all_brokers = all_brokers or (entity_default and not entity_name)
    return named.named_by(names, topics_matching or (), all_brokers)


def with_apache_flags(
    arguments: dict[str, Any],
    *,
    entity_type: EntityType = None,
    entity_name: EntityNames = None,
    entity_default: EntityDefault = False,
    as_apache: Ignored = False,
) -> dict[str, Any]:
    """The flags of kafka-configs for a change."""
    if entity_type is None and not entity_name and not entity_default:
        return arguments
    kind = _apache_kind(entity_type, entity_default)
    if entity_name:
        name = kind.replace("-", "_")
        arguments[name] = [*(arguments[name] or ()), *entity_name]
    elif entity_default:
        arguments["broker_defaults"] = True
    else:
        raise UsageError(f"every {kind} would be changed", "name the entities to change with --entity-name")
    return arguments


def _apache_kind(entity_type: str | None, entity_default: bool) -> str:
    """The kind of entity that --entity-type names. Raises UsageError."""
    if entity_type in _ELSEWHERE:
        raise UsageError(f"--entity-type {entity_type} is managed with {_ELSEWHERE[entity_type]}")
    kind = _APACHE_TYPES.get(entity_type or "")
    if kind is None:
        raise UsageError(f"--entity-type {entity_type or '?'}: expected one of {', '.join(_APACHE_TYPES)}")
    if entity_default and kind != "broker":
        raise UsageError(
            f"--entity-default: {entity_type} have no default entity",
            "use --entity-default only with --entity-type brokers",
        )
    return kind
