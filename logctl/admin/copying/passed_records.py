"""Warns of the records that a copy's group moves past uncopied."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import copy_command, offsets_text, with_offsets
from logctl.admin.copying.selection import CopySelection
from logctl.admin.listings.wording import counted, join_names
from logctl.common.advice import Command


def passed_warnings(
    session: Session, source: Session, selection: CopySelection, group: str | None, given: dict[str, Any]
) -> Iterator[Consequence]:
    """Yield a warning with the count and a command for each kind of record that later runs of the group never see.
    `selection` was scanned. `given`: the command's arguments."""
    if group is None:
        return
    same_range = with_offsets(given, selection.topic, selection.spans)
    if misses := selection.misses.total():
        command = copy_command(session, same_range, invert=not given.get("invert"))
        message = (
            f"group {group} also moves past {counted(misses, 'record')} that the filters leave out, so its later runs "
            f"do not copy them; to copy them, run `{command}`"
        )
        yield warning("records-passed", message, "a copy without --group moves no group", group=group, records=misses)
    if unrouted := selection.unrouted.total():
        line = t"record consume {selection.topic} --offsets {offsets_text(selection.spans)} -o json"
        advice = f"a redrive without --group passes none; to read them, run {Command(line, on=source.target)}"
        commands = [
            f"`{copy_command(session, same_range, headers=[*given.get('headers', ()), header])}`"
            for header in selection.missing_origins
        ]
        if commands and not given.get("invert"):
            advice += f"; once a missing origin exists, send its records back with {join_names(commands)}"
        message = f"group {group} would also move past {counted(unrouted, 'record')} that cannot go back"
        yield warning("dead-letters-passed", message, advice, group=group, records=unrouted)
