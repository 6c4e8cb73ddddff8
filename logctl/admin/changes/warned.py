"""Adds warnings about a change's arguments to its plan, so that every front end shows them."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.changes.operation import Operation, Plan, Unresolved

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
    from logctl.admin.contexts.session import Session


def warned(request: Unresolved, warnings: tuple[str, ...]) -> Unresolved:
    """Return the request whose plan begins its warnings with `warnings`."""
    return _WarnedRequest(request, warnings) if warnings else request


class _WarnedRequest(NamedTuple):
    request: Unresolved
    warnings: tuple[str, ...]

    def check(self) -> None:
        self.request.check()

    def resolve(self, session: Session) -> Operation:
        return _WarnedOperation(self.request.resolve(session), self.warnings)


class _WarnedOperation(NamedTuple):
    operation: Operation
    warnings: tuple[str, ...]

    def check(self) -> None:
        self.operation.check()

    def wants(self) -> SnapshotRequest:
        return self.operation.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        plan = self.operation.plan(snapshot)
        return plan._replace(warnings=(*self.warnings, *plan.warnings))
