"""What a reassignment is to achieve, and the planner's input for that from a snapshot."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase
from types import MappingProxyType
from typing import NamedTuple

from logctl.admin.balance.layout import BalanceGoal, Measure, PlacedPartition
from logctl.admin.balance.planner import BalancedReplicas, balance
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.moves.facts import MoveFacts, facts_of, room_bytes
from logctl.admin.moves.held import HeldPartition, every_partition, listed, refuse_leaderless
from logctl.admin.moves.reassignments import MOVES, TargetReplicas
from logctl.admin.wording import counted
from logctl.client.names import check_name, unknown_topics
from logctl.common.errors import Declined, OperationFailed, UsageError


def unevenness_warnings(reasons: Mapping[str, str]) -> tuple[str, ...]:
    """`reasons`: for each topic that a plan makes uneven."""
    topics: dict[str, list[str]] = {}
    for name, reason in reasons.items():
        topics.setdefault(reason, []).append(name)
    return tuple(
        f"{counted(len(names), 'topic')} will no longer be spread evenly over the brokers ({listed(names)}): {reason}"
        for reason, names in topics.items()
    )


class MoveGoal(NamedTuple):
    """See BalanceGoal. `factors`: replication factors by topic. `pinned`: names and shell patterns of topics that stay
    where they are."""

    by: Measure | None = None
    drain: tuple[int, ...] = ()
    replace: Mapping[int, int] = MappingProxyType({})
    factors: Mapping[str, int] = MappingProxyType({})
    repair_racks: bool = False
    leaders: bool = False
    tolerance_percent: int = 5
    pinned: tuple[str, ...] = ()
    excluded: tuple[int, ...] = ()
    fill: int | None = None
    then_by: Measure | None = None

    @property
    def title(self) -> str:
        """Empty when nothing is to be achieved."""
        parts = [f"drain broker {broker}" for broker in self.drain]
        parts += [f"replace broker {old} by {new}" for old, new in self.replace.items()]
        parts += [f"change the replication factor of topic {name} to {count}" for name, count in self.factors.items()]
        measures = f"{self.by} and {self.then_by}" if self.then_by else self.by
        wishes = {"repair racks": self.repair_racks, f"balance {measures}": self.by, "balance leaders": self.leaders}
        return ", ".join([*parts, *(text for text, wanted in wishes.items() if wanted)])

    @property
    def _brokers(self) -> list[int]:
        return [*self.drain, *self.replace, *self.replace.values(), *self.excluded]

    def check(self) -> None:
        """Raises UsageError."""
        if not self.title:
            raise UsageError(
                "no reassignment goal was named, such as balancing or draining brokers",
                "add a reassignment goal, for example --balance bytes, --drain 4 or --replace 4=5",
            )
        if not 0 <= self.tolerance_percent <= 100:
            raise UsageError(
                "--tolerance must be a percentage from 0 to 100",
                "for example, --tolerance 5 lets a broker's load differ from its share by 5 percent",
            )
        if twice := [broker for broker in self._brokers if self._brokers.count(broker) > 1]:
            raise UsageError(
                f"broker {twice[0]} is named twice in --drain, --replace or --exclude",
                "name each broker only once in --drain, --replace and --exclude",
            )
        for name, factor in self.factors.items():
            check_name(name)
            if factor < 1:
                raise UsageError(
                    f"a topic cannot have {counted(factor, 'replica')}", "use a replication factor of 1 or more"
                )

    def targets(self, snapshot: Snapshot) -> tuple[list[TargetReplicas], BalancedReplicas]:
        """With the partitions that are on their way to the goal already. Raises Declined, OperationFailed."""
        partitions, facts = every_partition(snapshot, snapshot.states.get(MOVES) or {}), facts_of(snapshot)
        self._refuse_unknown(snapshot, partitions)
        if self.by in ("bytes", "rate") and partitions and not facts.sizes:
            raise OperationFailed(
                "the cluster does not report the sizes of partitions",
                "balance by replica count instead: `logctl reassign execute --balance replicas`",
            )
        leaving = {*self.drain, *self.replace}
        affected = [one for one in partitions if one.place[0] in self.factors or leaving & {*one.partition.replicas}]
        refuse_leaderless(affected)
        pinned = {name for name in snapshot.topics if any(fnmatchcase(name, pattern) for pattern in self.pinned)}
        # While one broker is filled, no other receives replicas, and `node undrain` lifts its cordon in the same plan.
        closed = facts.closed_brokers if self.fill is None else frozenset()
        goal = BalanceGoal(
            {one.node_id: one.rack for one in snapshot.brokers.values()},
            self.by,
            self.tolerance_percent,
            frozenset(self.drain),
            self.replace,
            closed.union(self.excluded) - leaving,
            self.repair_racks,
            self.leaders,
            room_bytes(facts.log_dirs),
            self.fill,
            then_by=self.then_by,
            fenced_racks=facts.fenced_racks,
        )
        found = balance((self._placed(one, facts, one.place[0] in pinned) for one in partitions), goal)
        wanted = {one.place: one.target for one in affected if one.is_moving} | found.moved
        return [TargetReplicas(place, replicas) for place, replicas in sorted(wanted.items())], found

    def _placed(self, one: HeldPartition, facts: MoveFacts, is_pinned: bool) -> PlacedPartition:
        return PlacedPartition(
            one.place,
            one.target,
            facts.sizes.get(one.place, 0),
            is_pinned or one.partition.leader is None,
            facts.write_rates.get(one.place, 0),
            self.factors.get(one.place[0], 0),
            one.lagging,
        )

    def _refuse_unknown(self, snapshot: Snapshot, partitions: list[HeldPartition]) -> None:
        """A typing mistake in a pin or an exclusion would move what was to stay."""
        known = {*snapshot.brokers, *(broker for one in partitions for broker in one.partition.replicas)}
        if unknown := [broker for broker in self._brokers if broker not in known]:
            hint = f"known brokers: {', '.join(map(str, sorted(known)))}"
            raise OperationFailed(f"broker {unknown[0]} is not running and holds no replica: check the id", hint)
        named = [*self.factors, *(name for name in self.pinned if not {*"*?["} & {*name})]
        if missing := [name for name in named if name not in snapshot.topics]:
            raise unknown_topics(missing, tuple(snapshot.topics))
        if (factor := max(self.factors.values(), default=0)) > len(snapshot.brokers):
            raise Declined(
                f"cannot place {counted(factor, 'replica')} per partition: the number of running brokers is "
                f"{len(snapshot.brokers)}",
                "start more brokers first; run `logctl node list` to list the brokers",
            )
