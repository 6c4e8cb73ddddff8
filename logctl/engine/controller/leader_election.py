"""Electing partition leaders, and tracking eligible replicas that leave the in-sync set (KIP-966).

Theory of operation
-------------------
One rule for every occasion. The leader stays while it is in sync and may lead. Otherwise, each time in the order of the
replicas,

    1  an in-sync replica is elected
    2  else an eligible replica, one that left the in-sync set but has every committed record: the set is that one alone
    3  else, when no replica is left in sync or eligible, the last leader that is known
    4  else, where that is allowed or requested, any replica that is available
    5  else the partition has no leader

3 and 4 may lose records: the partition is then marked as recovering, and its set of eligible replicas is emptied.

If all brokers of a partition report their logs, only rule 1 applies, and only while the partition has a leader. Every
other election compares the logs (`log_comparison.py`).

The last member of the in-sync set stays in it although it is gone, because no other replica has all records; it leaves
only when it has lost its data. Members that leave while fewer than min.insync.replicas remain become
eligible: what is committed without them is not acknowledged then. Once there are enough, the list is cleared.
`last_known_elr` has the former members, the last leader first.
"""

from __future__ import annotations

from collections.abc import Iterable
from enum import Enum, auto
from typing import Final, NamedTuple

from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import NO_LEADER, PartitionRegistration, TopicImage

SOUND: Final = 0
RECOVERING: Final = 1
"""Values of leader_recovery_state."""


class ElectionOptions(Enum):
    """What is asked of an election beyond the rule."""

    KEEP = auto()
    PREFERRED = auto()  # the first of the replicas takes over from a working leader, if it is in sync
    UNCLEAN = auto()  # as a last resort a replica that lacks records


class _Choice(NamedTuple):
    leader: int
    isr: tuple[int, ...]
    recovering: bool = False


def settle(
    terms: ElectionRules,
    topic: TopicImage,
    before: PartitionRegistration,
    target: PartitionRegistration,
    wish: ElectionOptions = ElectionOptions.KEEP,
    lost: frozenset[int] = frozenset(),
) -> PartitionRegistration:
    """`target` with the leader, in-sync set, recovery state and eligible replicas that follow from it.

    `target` has the wanted replicas and the present leader; brokers in `lost` have lost their data.
    """
    eligible = _others((*before.isr, *before.elr) if terms.keeps_eligible else before.elr, target, lost)
    return _carry_out(terms, topic, before, target, _choose(terms, topic, before, target, eligible, wish), lost)


def with_leader(
    terms: ElectionRules, topic: TopicImage, partition: PartitionRegistration, leader: int, *, is_unclean: bool
) -> PartitionRegistration:
    """Return the partition with this leader as its only in-sync replica."""
    return _carry_out(terms, topic, partition, partition, _Choice(leader, (leader,), is_unclean), frozenset())


def _carry_out(
    terms: ElectionRules,
    topic: TopicImage,
    before: PartitionRegistration,
    target: PartitionRegistration,
    choice: _Choice,
    lost: frozenset[int],
) -> PartitionRegistration:
    stays = choice.isr or tuple(one for one in before.isr if one in target.replicas and one not in lost)
    settled = target._replace(leader=choice.leader, isr=stays)
    if choice.recovering:
        return settled._replace(leader_recovery_state=RECOVERING, elr=(), last_known_elr=())
    return _with_eligible(terms, topic, before, settled, lost)


def _others(candidates: Iterable[int], partition: PartitionRegistration, lost: frozenset[int]) -> tuple[int, ...]:
    """The candidates that have a replica, are not in sync and lost nothing; each once."""
    return tuple(
        one
        for one in dict.fromkeys(candidates)
        if one in partition.replicas and one not in partition.isr and one not in lost
    )


def _choose(
    terms: ElectionRules,
    topic: TopicImage,
    before: PartitionRegistration,
    target: PartitionRegistration,
    eligible: tuple[int, ...],
    wish: ElectionOptions,
) -> _Choice:
    there = [one for one in target.replicas if terms.may_lead(target, one)]
    in_sync = [one for one in there if one in target.isr]
    if (before.leader == NO_LEADER or not in_sync) and terms.compares_logs(target):
        return _Choice(NO_LEADER, target.isr)
    if in_sync:
        return _Choice(_among(in_sync, target, wish), target.isr)
    found = next((one for one in there if one in eligible), None)
    if found is not None:
        return _Choice(found, (found,))
    last = [*before.isr, *before.last_known_elr][:1]
    if not target.isr and not eligible and last and last[0] in there:
        return _Choice(last[0], (last[0],), recovering=True)
    if there and (wish is ElectionOptions.UNCLEAN or terms.allows_unclean_election(topic)):
        return _Choice(there[0], (there[0],), recovering=True)
    return _Choice(NO_LEADER, target.isr)


def _among(in_sync: list[int], target: PartitionRegistration, wish: ElectionOptions) -> int:
    wanted = target.replicas[0] if wish is ElectionOptions.PREFERRED else target.leader
    if wanted in in_sync:
        return wanted
    return target.leader if target.leader in in_sync else in_sync[0]


def _with_eligible(
    terms: ElectionRules,
    topic: TopicImage,
    before: PartitionRegistration,
    settled: PartitionRegistration,
    lost: frozenset[int],
) -> PartitionRegistration:
    if not terms.keeps_eligible:
        return _with_leftovers(settled, lost)
    has_enough = len(settled.isr) >= min(terms.min_isr(topic, settled.replicas), len(settled.replicas))
    if has_enough and settled.leader != NO_LEADER:
        return settled._replace(elr=(), last_known_elr=())
    eligible = _others((*before.isr, *before.elr), settled, lost)
    known = (*before.isr, *before.last_known_elr, *before.elr)
    last_known = tuple(one for one in _others(known, settled, frozenset()) if one not in eligible)
    return settled._replace(elr=eligible, last_known_elr=last_known)


def _with_leftovers(settled: PartitionRegistration, lost: frozenset[int]) -> PartitionRegistration:
    """The feature is off: what it left behind serves until there is a leader."""
    if settled.leader != NO_LEADER:
        return settled._replace(elr=(), last_known_elr=())
    return settled._replace(
        elr=_others(settled.elr, settled, lost), last_known_elr=_others(settled.last_known_elr, settled, lost)
    )
