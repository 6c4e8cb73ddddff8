"""Changes of settings."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import wraps
from inspect import signature
from typing import TYPE_CHECKING, Annotated, Any

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.configs.named import Named

Names = Annotated[tuple[str, ...], Argument("Names of settings.", "SETTING")]
Entries = Annotated[
    Mapping[str, str],
    Argument("A setting and entries of its list.", "SETTING=VALUE", missing="no setting was named"),
]


def _named(
    *,
    topic: Annotated[tuple[str, ...], Argument("Of this topic.", "NAME")] = (),
    topics_matching: Annotated[
        tuple[str, ...], Argument("Of every topic that matches this shell pattern.", "PATTERN")
    ] = (),
    broker: Annotated[tuple[str, ...], Argument("Of this broker.", "ID")] = (),
    broker_defaults: Annotated[
        bool, Argument("Made for all brokers; what a broker has of its own comes first.")
    ] = False,
    group: Annotated[tuple[str, ...], Argument("Of this group.", "NAME")] = (),
    client_metrics: Annotated[tuple[str, ...], Argument("Of this subscription to client metrics.", "NAME")] = (),
    broker_logger: Annotated[tuple[str, ...], Argument("Levels of the loggers of this broker.", "ID")] = (),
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


@change(risk=Risk.DESTRUCTIVE, example={"topic": ["orders"], "settings": {"retention.ms": "7d"}})
@_of_entities
def set_(
    named: Named,
    settings: Annotated[Mapping[str, str] | None, Argument("What to set.", "SETTING=VALUE")] = None,
    *,
    delete_config: Annotated[tuple[str, ...], Argument("A setting to put back to what is inherited.", "SETTING")] = (),
    add_config_file: Annotated[
        str | None, Argument("Settings in a .properties file; secrets belong there.", "FILE")
    ] = None,
) -> Unresolved:
    """Set settings, on each of those named alike, and wait until the cluster shows them.

    A time or a size may have a unit: 7d, 10GiB. What deletes records, as a shorter retention does, is asked about.
    A secret is not given on the command line, where others can read it: write env:NAME, file:PATH or prompt: for its
    value, or use --add-config-file. Replaces kafka-configs --alter --add-config.
    """
    from logctl.admin.configs.input import plain_settings
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, {**plain_settings(settings or {}), **dict.fromkeys(delete_config)}, add_config_file)


@change(risk=Risk.DESTRUCTIVE, example={"topic": ["orders"], "settings": ["retention.ms"]})
@_of_entities
def unset(named: Named, settings: Names) -> Unresolved:
    """Put settings back to what is inherited.

    Replaces kafka-configs --alter --delete-config.
    """
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, dict.fromkeys(settings))


@change(risk=Risk.DESTRUCTIVE, example={"topic": ["orders"], "settings": {"cleanup.policy": "compact"}})
@_of_entities
def append(named: Named, settings: Entries) -> Unresolved:
    """Add entries to settings that are lists, those that are not in them yet."""
    from logctl.admin.configs.changes import Append
    from logctl.admin.configs.input import entries
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, {name: Append(entries(value)) for name, value in settings.items()})


@change(risk=Risk.DESTRUCTIVE, example={"topic": ["orders"], "settings": {"cleanup.policy": "compact"}})
@_of_entities
def subtract(named: Named, settings: Entries) -> Unresolved:
    """Take entries out of settings that are lists."""
    from logctl.admin.configs.changes import Subtract
    from logctl.admin.configs.input import entries
    from logctl.admin.configs.named import ChangeNamed

    return ChangeNamed(named, {name: Subtract(entries(value)) for name, value in settings.items()})
