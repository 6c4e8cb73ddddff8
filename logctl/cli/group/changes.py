"""Flags of `logctl group reset` and `delete-offsets` that only the shell has."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, NamedTuple, NoReturn, cast

import typer

from logctl.admin.changes.registry import find
from logctl.cli.shell import output
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.groups.reset_request import ResetRequest


def reset_flags(
    arguments: dict[str, Any],
    *,
    export: Annotated[
        bool,
        typer.Option(
            "--export", help="Print the new group offsets as CSV that --from-file can read later; change nothing."
        ),
    ] = False,
    to_file: Annotated[
        str | None,
        typer.Option("--to-file", metavar="FILE", help="Write the new group offsets to this CSV file; change nothing."),
    ] = None,
    verb: Annotated[bool, typer.Option("--reset-offsets", hidden=True)] = False,
) -> dict[str, Any] | ExportOffsets:
    """Write the offsets instead of setting them. --reset-offsets is how Apache's tool names the verb."""
    if not (export or to_file is not None):
        return arguments
    of_change = {"--wait": arguments["wait"], "--remove-members": arguments["remove_members"]}
    warn_of_unused(output.warn, f"with {'--export' if export else '--to-file'}, which changes nothing", of_change)
    return ExportOffsets(cast("ResetRequest", find("group", "reset").operation(arguments)), to_file)


def delete_offsets_flags(
    arguments: dict[str, Any], *, named: Annotated[list[str] | None, typer.Option("--group", hidden=True)] = None
) -> dict[str, Any]:
    """The group as kafka-consumer-groups takes it, which may be repeated there."""
    groups = list(dict.fromkeys([*([arguments["group"]] if arguments["group"] else []), *(named or ())]))
    if len(groups) > 1:
        raise UsageError(f"offsets can be deleted for one group at a time, but {len(groups)} groups were given")
    return {**arguments, "group": groups[0] if groups else None}


class ExportOffsets(NamedTuple):
    """Write where a reset would put the groups, and end the command before anything is planned."""

    request: ResetRequest
    path: str | None

    def check(self) -> None:
        self.request.check()

    def resolve(self, session: Session) -> NoReturn:
        from logctl.admin.groups.reset_request import positions_text

        text = positions_text(self.request.resolve(session), session)
        if self.path is None:
            output.write(text)
            raise typer.Exit(0)
        try:
            with open(self.path, "w", encoding="utf-8", newline="") as file:
                file.write(text)
        except OSError as error:
            raise UsageError(f"--to-file {self.path}: cannot write the file: {error.strerror}") from None
        count = len(text.splitlines())
        output.note(f"wrote {count} {'offset' if count == 1 else 'offsets'} to {self.path}")
        raise typer.Exit(0)
