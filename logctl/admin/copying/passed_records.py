"""Warns of the records that a copy's group moves past although they are not copied."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target_flags import command_for
from logctl.admin.copying.arguments import copy_command
from logctl.admin.copying.selection import CopySelection
from logctl.admin.listings.wording import counted


def passed_warnings(
    session: Session, source: Session, selection: CopySelection, group: str | None, given: dict[str, Any]
) -> Iterator[str]:
    """Yield a warning with the count and a command for each kind of record that later runs of the group never see.
    `selection` was scanned. `given`: the command's arguments."""
    if group is None:
        return
    offsets = ",".join(f"{number}:{first}-{end}" for number, first, end in selection.spans if first < end)
    if misses := selection.misses.total():
        whole = given | dict.fromkeys(("partitions", "start", "stop", "max_messages", "group"))
        command = copy_command(session, whole, source=selection.topic, offsets=offsets, invert=not given.get("invert"))
        yield (
            f"group {group} also moves past {counted(misses, 'record')} that the filters leave out, so its later runs "
            f"do not copy them; to copy them, run `{command}`"
        )
    if unrouted := selection.unrouted.total():
        command = command_for(source.target, f"logctl record consume {selection.topic} --offsets {offsets} -o json")
        yield (
            f"group {group} also moves past {counted(unrouted, 'record')} that cannot go back; "
            f"to read the range with these records, run `{command}`"
        )
