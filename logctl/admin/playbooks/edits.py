"""The file of a playbook that was edited after its run began, and whether the run can continue with that file."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from logctl.admin.expressions.expressions import Expression
from logctl.admin.playbooks.model import LoopStep, Playbook, PlaybookStep
from logctl.admin.playbooks.places import ready_made_folder
from logctl.admin.playbooks.reader import read_playbook
from logctl.admin.playbooks.runs import PlaybookRecord
from logctl.admin.playbooks.variables import keyed_items
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.files.text import read_document_text


def recorded_playbook(record: PlaybookRecord) -> Playbook:
    """Return the playbook as the journal has it. Its fields are not checked: a run with such a fault can be undone."""
    return read_playbook(record.text, record.source, checks_fields=False)


def is_edited(record: PlaybookRecord) -> bool:
    """Return whether the run's file is still there, with another text than the run has."""
    is_ready_made = Path(record.path).parent == ready_made_folder()  # an upgrade is no edit
    try:
        return not (record.is_foreign or is_ready_made) and read_document_text(record.path) != record.text
    except UsageError:
        return False


def reloaded_playbook(record: PlaybookRecord) -> Playbook:
    """Return the playbook in the run's file. Raises UsageError if a step that is done or has started is no longer the
    same at its place: the journal names a step by its number."""
    if record.is_foreign:
        raise UsageError(
            f"playbook run {record.run_id} can use an edited file only on the machine where the run began",
            "give the unedited file with --playbook, or roll the run back and start a new run",
        )
    playbook = read_playbook(read_document_text(record.path), record.path)
    for key in _altered_steps(record, recorded_playbook(record).steps, playbook.steps, ""):
        raise UsageError(
            f"playbook run {record.run_id} cannot continue with {record.path}: step {key} has already started, and "
            "the file has another step at that place",
            f"restore step {key}, or undo the run with {Command(t'playbook rollback {record.run_id}')} and start a "
            "new run",
        )
    return playbook


def _altered_steps(
    record: PlaybookRecord, before: Sequence[PlaybookStep], after: Sequence[PlaybookStep], prefix: str
) -> Iterator[str]:
    for number, old in enumerate(before, 1):
        key = f"{prefix}{number}"
        if not (record.is_over(key) or record.has_started(key)):
            continue
        new = after[number - 1] if number <= len(after) else None
        if new is None or _effect(old) != _effect(new):
            yield key
        elif isinstance(old.kind, LoopStep) and isinstance(new.kind, LoopStep):
            for inner, _ in keyed_items(key, old.kind, record.items.get(key, ())):
                yield from _altered_steps(record, old.kind.steps, new.kind.steps, inner)


def _effect(step: PlaybookStep) -> Any:
    """Return what the step itself does, for comparison."""
    kind = step.kind._replace(steps=()) if isinstance(step.kind, LoopStep) else step.kind
    return type(kind), _without_positions([*kind, step.register])


def _without_positions(value: Any) -> Any:
    if isinstance(value, Expression):
        return value._replace(where="")
    if isinstance(value, Mapping):
        return {name: _without_positions(entry) for name, entry in value.items()}
    return [_without_positions(entry) for entry in value] if isinstance(value, list | tuple) else value
