"""The records with which a service takes part in health checks."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from typing import TYPE_CHECKING, NamedTuple, Protocol

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.health.causes.evidence import Backlog, Unexplained
    from logctl.admin.health.causes.model import Cause
    from logctl.admin.health.findings import HealthFinding
    from logctl.admin.nodes.cluster_view import ClusterView
    from logctl.client.deadline import Deadline
    from logctl.client.routing import Cluster


class ReadFindings(Protocol):
    def __call__(self, session: Session, view: ClusterView, *, is_named: bool) -> list[HealthFinding] | None:
        """Return the findings, or None if the cluster has no such service."""


class HealthReader(NamedTuple):
    """The functions of a `ServiceCheck`. The findings that `causes` leaves unexplained get a general cause."""

    findings: ReadFindings
    causes: Callable[[Unexplained], Iterable[Cause]] | None = None


class BacklogFilter(NamedTuple):
    """Selects the backlogs that are a fault, given the names of the cluster's topics."""

    select: Callable[[Cluster, Iterable[str], Sequence[Backlog], Deadline], Sequence[Backlog]]


class GroupAdvice(NamedTuple):
    """Replaces the hint and the remedies of a group's cause, if the named group belongs to the service."""

    amend: Callable[[Cause, str], None]
