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
    Kafka's name of the error and the broker's sentence, and `resource_name` is the topic or group, where known."""

    kafka_name = ""
    kafka_message = ""
    resource_name = ""

    def __init__(self, message: str, hint: str = "", *, where: str = "") -> None:
        self.message = f"{where}: {message}" if where else message
        super().__init__(self.message)
        self.reason = message
        self.where = where
        self.hint = hint

    def with_hint(self) -> str:
        """Return the message and the hint on one line."""
        return f"{self.message}; {self.hint}" if self.hint else self.message


class OperationFailed(LogctlError):
    """The cluster refused, or what was asked for was not observed afterwards."""


class UsageError(LogctlError):
    """Flags, settings, context or file are wrong; found before anything was changed."""


class PortUnavailable(UsageError):
    """A service cannot listen on its port."""


class MetricsPortUnavailable(UsageError):
    """A metrics endpoint cannot listen on its port."""


class PartialFailure(LogctlError):
    """Some items failed and others did not; `failures` holds one sentence for each that did."""

    def __init__(self, message: str, failures: list[str], hint: str = "") -> None:
        super().__init__(message, hint)
        self.failures = failures


class Declined(LogctlError):
    """A guard refused, or the operator said no."""


class Cancelled(LogctlError):
    """The operator stopped it; what was done until then is in the journal."""


class DeadlineExceeded(LogctlError):
    """Time ran out and the outcome is unknown; the hint says how to find out."""


class Unreachable(LogctlError):
    """No server answered at the addresses tried."""


class AccessDenied(LogctlError):
    """Not authenticated, or not authorised."""


class StalePlan(LogctlError):
    """The world moved between the preview and the change."""


def unexpected(bug: BaseException) -> OperationFailed:
    """Return the failure to show for an exception that a thread did not expect."""
    return OperationFailed(f"unexpected internal error: {type(bug).__name__}: {bug}")
