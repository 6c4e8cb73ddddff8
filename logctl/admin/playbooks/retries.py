"""The fields `retries` and `retry_delay`: which steps can have them, and which failures are tried again."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.admin.expressions.fields import PlaybookField
from logctl.admin.playbooks.model import (
    RETRY_DELAY_S,
    ChangeStep,
    CheckStep,
    LoopStep,
    PauseStep,
    RemoteStep,
    StepKind,
    restarts_nodes,
)
from logctl.admin.playbooks.remote_step import HostsFailed
from logctl.common.errors import AccessDenied, Cancelled, Declined, LogctlError, StalePlan, UsageError

MOST_RETRIES: Final = 100


class StepDeclined(Declined):
    """The operator has declined a step's change, so the step is not tried again."""


def read_retries(fields: Mapping[str, PlaybookField], kind: StepKind) -> tuple[int, float]:
    """The number of retries and the seconds between two attempts. Raises UsageError."""
    if "retries" not in fields:
        if "retry_delay" in fields:
            fields["retry_delay"].refuse(
                "a playbook step's `retry_delay` has no effect without `retries`", "add `retries: NUMBER`"
            )
        return 0, RETRY_DELAY_S
    if objection := _objection(kind):
        fields["retries"].refuse(*objection)
    count = fields["retries"].value()
    if isinstance(count, bool) or not isinstance(count, int) or not 0 <= count <= MOST_RETRIES:
        fields["retries"].refuse(f"a playbook step's `retries` must be a whole number from 0 to {MOST_RETRIES}")
    return count, fields["retry_delay"].duration_s() if "retry_delay" in fields else RETRY_DELAY_S


def _objection(kind: StepKind) -> tuple[str, str] | None:
    """Why the step cannot be retried, with a hint."""
    if isinstance(kind, CheckStep):
        return (
            "a playbook's `check` or `until` step cannot have retries",
            "to wait for a condition, use a playbook step with `until` and a `deadline`",
        )
    if isinstance(kind, LoopStep):
        return "a playbook loop cannot have `retries`", "set `retries` on the playbook steps inside the loop"
    if isinstance(kind, PauseStep):
        return "a playbook's `pause` step cannot have retries", "remove `retries` from the playbook step"
    if not isinstance(kind, ChangeStep | RemoteStep):
        message = "retries have no effect on a playbook's `approve` or `tell` step"
        return message, "remove `retries` from the playbook step"
    name = f"{kind.noun} {kind.verb}" if isinstance(kind, ChangeStep) else f"service: {kind.arguments.get('action')}"
    if restarts_nodes(kind) or name == "service: restart":
        message = f"`{name}` cannot have retries: another attempt could stop a node that is still recovering"
        return message, "remove the step's `retries`; after a failure, check the node and resume the run"
    if name == "token create":
        return "`token create` cannot have retries: each attempt could create another token", "remove `retries`"
    return None


def can_retry(error: LogctlError) -> bool:
    """Wrong input and missing rights stay as they are, and a stale plan needs the operator."""
    if isinstance(error, HostsFailed):
        return not error.is_final
    return not isinstance(error, UsageError | AccessDenied | StalePlan | StepDeclined | Cancelled)
