"""What a health check finds, and the thresholds at which a figure becomes a finding."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from enum import Enum
from functools import partial
from typing import Final, NamedTuple

from logctl.admin.listings.wording import join_names
from logctl.admin.nodes.cluster_view import LONG_TRANSACTION_MS, RIGHTS
from logctl.admin.topics.disk_room import FULL_SHARE
from logctl.client.connection.link import NotOffered
from logctl.common.errors import AccessDenied, LogctlError


class FindingSeverity(str, Enum):  # noqa: UP042 - shown by its value in JSON
    CRITICAL = "critical"
    WARNING = "warning"
    INFO = "info"


class HealthFinding(NamedTuple):
    """What a check found. `subject`: 'cluster', or a noun and a name ('topic orders', 'broker 2'). `sentence` and
    `hint` are for the operator; code reads `code` and the other fields."""

    check: str
    severity: FindingSeverity
    subject: str
    sentence: str
    hint: str = ""
    partitions: int = 0
    """How many of a topic's partitions are affected."""
    obstacle: LogctlError | None = None
    """Why the check could not run."""
    missing_right: str = ""
    code: Enum | None = None
    """What has happened, where the causes of one check differ by it. Each check has its own codes."""
    log_dir: str = ""
    wanted_replicas: int = 0
    topic: str = ""
    """The topic to which a remedy applies: one whose loss can be accepted, or whose remote segments need verifying."""
    evidence: object = None
    """What a service's check has found out for its own causes."""

    @property
    def name(self) -> str:
        """The name in `subject`."""
        return self.subject.partition(" ")[2]

    @property
    def is_not_offered(self) -> bool:
        """Whether the check could not run because the cluster does not offer what the check reads."""
        return isinstance(self.obstacle, NotOffered) and not self.serious

    @property
    def serious(self) -> bool:
        """More than worth knowing: it spoils the health of the cluster."""
        return self.severity is not FindingSeverity.INFO


class HealthThresholds(NamedTuple):
    """Where a figure becomes a finding."""

    full_share: float = FULL_SHARE
    critical_share: float = 0.95
    behind_ms: int = 10_000
    behind_records: int = 1_000
    transaction_ms: int = LONG_TRANSACTION_MS
    mixed_builds_ms: int = 3_600_000
    max_silence_ms: tuple[tuple[str, int], ...] = ()
    """Patterns of topics, each with the longest allowed time without a write."""


CLUSTER: Final = "cluster"
finding_of: Final = partial(HealthFinding, "")
"""Makes a finding without the name of its check, which `checks.judge` adds."""


def not_permitted(check: str, subject: str, title: str, error: LogctlError, right: str) -> HealthFinding:
    """Return the finding of a check for which the user lacks a right. `title` names the check in the sentence."""
    sentence, hint = f"{title} is not permitted: {error.message}", f"the health check needs {right}"
    return HealthFinding(check, FindingSeverity.INFO, subject, sentence, hint, obstacle=error, missing_right=right)


def not_made(part: str, error: LogctlError) -> HealthFinding:
    """Return the finding of a check that could not read this part of the view."""
    if isinstance(error, AccessDenied) and error.kafka_name.endswith("AUTHORIZATION_FAILED"):
        return not_permitted("", CLUSTER, "the health check", error, RIGHTS[part])
    severity = FindingSeverity.INFO if isinstance(error, NotOffered) else FindingSeverity.WARNING
    return finding_of(severity, CLUSTER, f"the health check could not run: {error.message}", error.hint, obstacle=error)


def verdict(findings: Iterable[HealthFinding]) -> str:
    """'healthy', 'degraded' or 'critical', as the worst of the findings is."""
    severities = {one.severity for one in findings}
    if FindingSeverity.CRITICAL in severities:
        return "critical"
    return "degraded" if FindingSeverity.WARNING in severities else "healthy"


def first_ten(names: Sequence[object]) -> str:
    return join_names(names, 10)
