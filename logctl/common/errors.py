"""The one family of failures an operator can meet.

Each class exists because a caller acts differently on it. `message` says what happened, `hint` what to do next; both
are for the operator, and code decides by the class and the other fields.
Exit codes are the command line's contract and live in `cli/shell/exits`; Kafka's own error codes live in `wire/errors`.
Mistakes of our own are assertions and are not caught.
"""

from __future__ import annotations


class LogctlError(Exception):
    """The base of all failures that an operator sees. `message` is `reason` after `where`, if that names a line, a
    setting or the like. `hint` may be empty. When a broker refused a request, `kafka_name` and `kafka_message` are
    Kafka's name of the error and the broker's sentence, and `resource_name` is the topic or group, where known.
    `kind` is the stable name of the failure in JSON output."""

    kind = "failed"
    kafka_name = ""
    kafka_message = ""
    resource_name = ""
    journal_code = ""
    """Stored with the error in the audit journal, if a later command must recognise the error."""
    stopped_brokers: tuple[int, ...] = ()
    """The brokers that must run again before the change can be resumed."""
    is_withdrawn = False
    """Another client has cancelled this part of a change, so a resume would go against that decision."""
    lines: tuple[str, ...] = ()
    """The errors that the message joins, if a terminal is to show each on its own line."""

    def __init__(self, message: str, hint: str = "", *, where: str = "") -> None:
        self.message = f"{where}: {message}" if where else message
        super().__init__(self.message)
        self.reason = message
        self.where = where
        self.hint = hint

    def with_hint(self) -> str:
        """Return the message and the hint on one line."""
        return f"{self.message}; {self.hint}" if self.hint else self.message

    def document(self) -> dict[str, object]:
        """Return the failure as JSON output has it."""
        return {
            "kind": self.kind,
            "message": self.message,
            "hint": self.hint,
            "error": self.kafka_name,
            "details": self.failures if isinstance(self, PartialFailure) else [],
        }


class OperationFailed(LogctlError):
    """The cluster refused, or what was asked for was not observed afterwards."""


class NotFound(OperationFailed):
    """A named resource, such as a topic, group or user, does not exist."""

    kind = "not-found"


class AlreadyExists(OperationFailed):
    """A resource that was to be created exists."""

    kind = "already-exists"


class Unsupported(OperationFailed):
    """The cluster does not offer the request."""

    kind = "unsupported"


class UsageError(LogctlError):
    """Flags, settings, context or file are wrong; found before anything was changed."""

    kind = "usage"


class PortUnavailable(UsageError):
    """A service cannot listen on its port."""


class MetricsPortUnavailable(UsageError):
    """A metrics endpoint cannot listen on its port."""


class PartialFailure(LogctlError):
    """Some items failed and others did not; `failures` holds one sentence for each that did."""

    kind = "partial"

    def __init__(self, message: str, failures: list[str], hint: str = "") -> None:
        super().__init__(message, hint)
        self.failures = failures


class Declined(LogctlError):
    """A guard refused, or the operator said no."""

    kind = "declined"


class Cancelled(LogctlError):
    """The operator stopped it; what was done until then is in the journal."""

    kind = "cancelled"


class DeadlineExceeded(LogctlError):
    """Time ran out and the outcome is unknown; the hint says how to find out."""

    kind = "timeout"


class Unreachable(LogctlError):
    """No server answered at the addresses tried."""

    kind = "unreachable"


class AccessDenied(LogctlError):
    """Not authenticated, or not authorised."""

    kind = "denied"


class StalePlan(LogctlError):
    """The world moved between the preview and the change."""

    kind = "stale"


def unexpected(bug: BaseException) -> OperationFailed:
    """Return the failure to show for an exception that a thread did not expect."""
    return OperationFailed(f"unexpected internal error: {type(bug).__name__}: {bug}")
