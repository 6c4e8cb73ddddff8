"""The evidence of groups in a form that outlasts the process, so that a later run continues with the next round."""

from __future__ import annotations

from dataclasses import dataclass, field, fields
from typing import Final

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.evidence import GroupFacts, LagEvidence, consumer_of
from logctl.admin.lag.floor import OpenProblems
from logctl.admin.lag.share_verdict import ShareSamples
from logctl.admin.timeline.timeline import UNKNOWN
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group, Member

_FACTS: Final = [one.name for one in fields(GroupFacts)]


@dataclass(slots=True)
class KeptGroup:
    """`starts` and `owners`: the first offset and the member of each partition in the latest sample."""

    facts: GroupFacts
    watched_s: float
    starts: list[int | None]
    owners: list[str | None]


@dataclass(slots=True)
class LagMemory:
    """`unread`: the groups that the latest sample lacked."""

    groups: dict[str, KeptGroup] = field(default_factory=dict)
    unread: set[str] = field(default_factory=set)
    shares: ShareSamples = field(default_factory=dict)
    problems: dict[str, OpenProblems] = field(default_factory=dict)

    def forget_topics(self, topics: set[str]) -> None:
        """Drop the groups that read any of these topics."""
        names = {name for name, kept in self.groups.items() if topics & {at[0] for at in kept.facts.timeline.places}}
        names |= {name for name, topic, *_ in self.shares if topic in topics}
        self.groups = {name: kept for name, kept in self.groups.items() if name not in names}
        self.shares = {key: samples for key, samples in self.shares.items() if key[0] not in names}
        self.problems = {name: problems for name, problems in self.problems.items() if name not in names}


def kept_group(evidence: LagEvidence) -> KeptGroup:
    rows, facts = evidence.lag.partitions, GroupFacts(**{name: getattr(evidence, name) for name in _FACTS})
    return KeptGroup(facts, evidence.watched_s, [row.start for row in rows], list(map(consumer_of, rows)))


def evidence_of(name: str, kept: KeptGroup) -> LagEvidence:
    """Return the evidence. Its `lag` has only what the next sample is compared with."""
    timeline, rows = kept.facts.timeline, []
    for column, (topic, number) in enumerate(timeline.places):
        committed, end, written = (None if one[column] == UNKNOWN else one[column] for one in timeline.samples[-1][1:4])
        member = Member(owner, None, "", "", None) if (owner := kept.owners[column]) else None
        rows.append(PartitionLag(topic, number, committed, -1, "", kept.starts[column], end, written, member))
    lag = GroupLag(Group(name, CLASSIC, "", "", "", NOWHERE, ()), tuple(rows))
    return LagEvidence(lag, kept.watched_s, **{fact: getattr(kept.facts, fact) for fact in _FACTS})
