"""Warns of the records that a copy's group moves past uncopied, and of dead letters that should not go back."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import copy_command, offsets_text, with_offsets
from logctl.admin.copying.selection import CopySelection
from logctl.admin.copying.superseded import DeadLetter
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
        advice = f"to read the range with these records, run {Command(line, on=source.target)}"
        commands = [
            f"`{copy_command(session, same_range, headers=[*given.get('headers', ()), header])}`"
            for header in selection.missing_origins
        ]
        if commands and not given.get("invert"):
            advice += f"; once a missing origin exists, send its records back with {join_names(commands)}"
        message = f"group {group} also moves past {counted(unrouted, 'record')} that cannot go back"
        yield warning("dead-letters-passed", message, advice, group=group, records=unrouted)


def superseded_warnings(session: Session, selection: CopySelection, given: dict[str, Any]) -> Iterator[Consequence]:
    """Yield the warnings for originals with several dead letters. `given`: the command's arguments."""

    def listed(letters: Sequence[DeadLetter], noun: str) -> str:
        places = join_names([f"{letter.partition}:{letter.offset}" for letter in letters], 5)
        return f"{counted(len(letters), noun)} (at {places})"

    if late := selection.late_corrections:
        yield (
            warning(
                "correction-late",
                f"the uncorrected dead letter of {listed(late, 'correction')} has already gone back, and has not "
                "failed again, so the application may process both",
            )
        )
    if overtaken := selection.overtaken_corrections:
        offsets = f"{overtaken[0].partition}:{overtaken[0].offset}-{overtaken[0].offset + 1}"
        yield (
            warning(
                "correction-overtaken",
                f"later records of the same key go back before {listed(overtaken, 'correction')}; if their order "
                f"matters, first send the key's records one by one, as with --offsets {offsets}, and then add "
                "--skip-copied",
            )
        )
    if not (letters := selection.superseded_letters()):
        return
    finding = (
        "another dead letter of the same original, which is corrected, is newer or has already gone back, "
        f"supersedes {listed(letters, 'record')}"
    )
    if given.get("skip_superseded"):
        yield warning("superseded-left-out", f"{finding}, which this copy leaves out", records=len(letters))
    else:
        command = copy_command(session, given, skip_superseded=True, max_messages=None)
        message, advice = f"{finding}, which the origin would get too", f"to send only one of each, run `{command}`"
        yield warning("dead-letters-superseded", message, advice, records=len(letters))
