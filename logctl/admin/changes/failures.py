"""The errors with which a run ends. Each of them names what the cluster has refused."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from logctl.admin.changes.operation import Change
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import Resource
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed, PartialFailure

_FAILURES_SHOWN: Final = 10


def with_failures(message: str, sentences: Sequence[str]) -> str:
    """Return the message with the first few sentences of failures, and the number of the others."""
    more = len(sentences) - _FAILURES_SHOWN
    return "; ".join([message, *sentences[:_FAILURES_SHOWN], *([f"and {more:,} more"] if more > 0 else [])])


def full_message(error: LogctlError) -> str:
    """Return the error as one sentence. The message of a partial failure only counts the failed parts."""
    return with_failures(error.message, error.failures if isinstance(error, PartialFailure) else ())


def add_refusals(error: LogctlError, refused: Mapping[Resource, LogctlError]) -> None:
    """Add earlier refusals to the message of an error that ends a run for another reason, such as a timeout."""
    if sentences := [with_name(resource, refusal) for resource, refusal in refused.items() if refusal is not error]:
        error.message = with_failures(error.message, [f"failed earlier: {sentences[0]}", *sentences[1:]])
        error.args = (error.message,)


def joined_error(kind: type[LogctlError], sentences: Sequence[str], *, as_lines: bool) -> LogctlError:
    message = "; ".join(dict.fromkeys(sentences))
    error = kind(message) if kind.__init__ is LogctlError.__init__ else OperationFailed(message)
    if as_lines:
        error.lines = tuple(dict.fromkeys(sentences))
    return error


def with_name(resource: Resource, error: LogctlError) -> str:
    """Return the error's sentence, with the resource and Kafka's name of the error if it contains neither."""
    said = str(error)
    if error.kafka_name and error.kafka_name not in said:
        said = f"{error.kafka_name}: {said}"
    return said if str(resource) in said else f"{resource}: {said}"


def not_seen(changes: Sequence[Change], accepted: set[Resource], deadline: Deadline) -> DeadlineExceeded:
    """Return the error of a run in which nothing has failed, but these changes did not appear in time."""
    names = ", ".join(str(change.resource) for change in changes[:5])
    look = Command(resource_kind(changes[0].resource.kind).shown_by)
    outcome = "accepted" if all(change.resource in accepted for change in changes) else "sent"
    return DeadlineExceeded(
        f"the change to {names} was {outcome}, but its result is not visible after {deadline.timeout_s:g} s",
        f"the change may still be in progress: check with {look}, or raise --timeout",
    )


def not_reached(resource: Resource) -> OperationFailed:
    """Return the failure of a change that did not appear after another change of its plan has failed."""
    look = Command(resource_kind(resource.kind).shown_by)
    return OperationFailed(
        f"{resource} was not seen in the wanted state, which may depend on a failed step", f"check with {look}"
    )
