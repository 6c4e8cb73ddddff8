"""logctl partition: the catalogue's commands, and the flags of kafka-leader-election."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from logctl.cli.shell.registered import add_noun
from logctl.common.errors import UsageError


def register(app: typer.Typer) -> None:
    """Add `logctl partition`."""
    add_noun(app, "partition", {"elect": _with_apache_flags})


def _with_apache_flags(
    arguments: dict[str, Any],
    *,
    election_type: Annotated[str | None, typer.Option("--election-type", hidden=True)] = None,
    topic: Annotated[str | None, typer.Option("--topic", hidden=True)] = None,
    partition: Annotated[int | None, typer.Option("--partition", hidden=True)] = None,
) -> dict[str, Any]:
    """The flags of kafka-leader-election."""
    if election_type is not None:
        kind = election_type.lower()
        if kind not in ("preferred", "unclean"):
            raise UsageError(f"--election-type {election_type}: expected preferred or unclean")
        arguments[kind] = True
    if topic is None and partition is not None:
        raise UsageError("--partition needs --topic")
    if topic is not None:
        place = topic if partition is None else f"{topic}:{partition}"
        arguments["partitions"] = [*(arguments["partitions"] or ()), place]
    return arguments
