"""logctl config: the catalogue's commands, and the flags of kafka-configs --alter."""

from __future__ import annotations

from typing import Annotated, Any, Final

import typer

from logctl.admin.catalogue.config import apache_kind
from logctl.cli.shell import output
from logctl.cli.shell.registered import ShellFlags, add_noun
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

EntityType = Annotated[str | None, typer.Option("--entity-type", hidden=True)]
EntityNames = Annotated[list[str] | None, typer.Option("--entity-name", hidden=True)]
EntityDefault = Annotated[bool, typer.Option("--entity-default", hidden=True)]
Ignored = Annotated[bool, typer.Option("--describe", "--alter", hidden=True)]


def register(app: typer.Typer) -> None:
    """Add `logctl config`."""
    add_noun(app, "config", _APACHE_FLAGS)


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
    kind = apache_kind(entity_type, entity_default)
    if entity_name:
        warn_of_unused(output.warn, "with --entity-name", {"--entity-default": entity_default})
        name = kind.replace("-", "_")
        arguments[name] = [*(arguments[name] or ()), *entity_name]
    elif entity_default:
        arguments["broker_defaults"] = True
    else:
        raise UsageError(
            f"no {kind} was named, so every {kind} would be changed",
            "name the topics, brokers or groups to change with --entity-name",
        )
    return arguments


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
