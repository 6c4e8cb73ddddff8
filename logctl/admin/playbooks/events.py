"""The events of a playbook's run."""

from __future__ import annotations

from collections.abc import Generator
from typing import Any, NamedTuple

from logctl.admin.changes.events import Event
from logctl.admin.playbooks.runs import PlaybookRecord, PlaybookStepRecord
from logctl.admin.remote.events import RemoteOutput


class PlaybookBegun(NamedTuple):
    """`record` is kept up to date while the run continues."""

    record: PlaybookRecord


class PlaybookStepChanged(NamedTuple):
    """A step has begun or ended. `sentences`: what came of it. `is_unnamed`: the title is only the name of the
    step's command."""

    record: PlaybookStepRecord
    sentences: tuple[str, ...] = ()
    is_unnamed: bool = False


class PlaybookProgress(NamedTuple):
    """An event of the change that the step at hand carries out."""

    key: str
    event: Event


class PlaybookWaits(NamedTuple):
    """The step at hand waits for a condition."""

    key: str
    sentence: str
    left_s: float


class PlaybookSees(NamedTuple):
    """The values that the current step waits for have changed."""

    key: str
    sentence: str


class PlaybookTells(NamedTuple):
    """Text for the operator."""

    text: str


class PlaybookRetries(NamedTuple):
    """An attempt of the current step has failed, and another one follows."""

    key: str
    sentence: str


class PlaybookWarns(NamedTuple):
    """A warning about a step whose change the confirmed plan did not show, or that missed its aim."""

    key: str
    sentence: str


class PlaybookRollsBack(NamedTuple):
    """A step with `on_failure: rollback` has failed."""


PlaybookEvent = (
    PlaybookBegun
    | PlaybookStepChanged
    | PlaybookProgress
    | PlaybookWaits
    | PlaybookSees
    | PlaybookTells
    | PlaybookRetries
    | PlaybookWarns
    | PlaybookRollsBack
    | RemoteOutput
)
Events = Generator[PlaybookEvent, None, Any]
