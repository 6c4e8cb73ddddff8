"""Plans a restore without the topics that it must refuse. Such a plan runs only if that is allowed."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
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

    A refusal shows that the cluster is in use, so a missing topic may have been deleted on purpose.
    """

    accepted: Operation
    refused: Mapping[str, LogctlError]

    def check(self) -> None:
        self.accepted.check()

    def wants(self) -> SnapshotRequest:
        return self.accepted.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        plan, sentences = self.accepted.plan(snapshot), refusal_sentences(self.refused)
        refusals = list(zip(self.refused, sentences, strict=True))
        advice = "name the wanted topics with --topic, or leave the refused topics out with --exclude"
        first = (_refusal(name, sentence, advice) for name, sentence in refusals)
        return plan._replace(consequences=(*first, *plan.consequences), aims={**plan.aims, _KIND: refusals})


def _refusal(topic: str, sentence: str, advice: str = "") -> Consequence:
    return warning("restore-refused", sentence, advice, topic=topic)


def refused_topics(plan: Plan, session: Session) -> Iterator[Remains]:
    for name, sentence in plan.aims.get(_KIND, ()):
        yield Remains(_refusal(name, sentence), fails=True)
