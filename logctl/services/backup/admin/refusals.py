"""Lets a restore go on without the topics that it must refuse, and end as partly done."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Operation, Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.common.errors import LogctlError

_KIND: Final = "backup-topic"


def refusal_sentences(refused: Mapping[str, LogctlError]) -> list[str]:
    return [f"topic {name} is not restored: {error.with_hint()}" for name, error in refused.items()]


class PartialRestore(NamedTuple):
    """The restore of the `accepted` topics. Its plan keeps the refusals, so that a resumed run reports them too.

    A refusal shows that the cluster is in use, so a missing topic may have been deleted on purpose. The plan therefore
    needs a confirmation, unless the accepted topics `are_named` exactly.
    """

    accepted: Operation
    refused: Mapping[str, LogctlError]
    are_named: bool

    def check(self) -> None:
        self.accepted.check()

    def wants(self) -> SnapshotRequest:
        return self.accepted.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        plan, sentences = self.accepted.plan(snapshot), refusal_sentences(self.refused)
        return plan._replace(
            warnings=(*sentences, *plan.warnings),
            aims={_KIND: list(zip(self.refused, sentences, strict=True))},
            refusal=next(iter(self.refused.values())),
            needs_confirmation=plan.needs_confirmation or not self.are_named,
        )


def refused_topics(plan: Plan, session: Session) -> Iterator[Remains]:
    for name, sentence in plan.aims.get(_KIND, ()):
        yield Remains(warning("restore-refused", sentence, topic=name), fails=True)
