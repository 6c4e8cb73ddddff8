"""What a reassignment is to achieve, and the planner's input for that from a snapshot."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.listings.units import count_text, rate_text, size_text
from logctl.admin.listings.wording import counted
from logctl.admin.moves.balance.layout import BalanceGoal, Measure, PlacedPartition
from logctl.admin.moves.balance.planner import BalancedReplicas, balance
from logctl.admin.moves.capacities import Capacities, capacities_of
from logctl.admin.moves.facts import MoveFacts, facts_of, room_bytes
from logctl.admin.moves.held import (
    HeldPartition,
    every_partition,
    first_names,
    refuse_leaderless,
    refuse_missing_topics,
    refuse_unknown,
)
from logctl.admin.moves.reassignments import TargetReplicas
from logctl.client.names import check_name, legal
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.patterns import checked_patterns, is_pattern, matches, refuse_regexes, require_matches
from logctl.common.unused_options import unused

SELECTED: Final = "*"
"""In `MoveGoal.factors`: every topic that `topics` selects."""


def unevenness_warnings(reasons: Mapping[str, str]) -> tuple[str, ...]:
    """Return a warning for each reason for which the plan makes topics uneven. `reasons`: by topic."""
    topics: dict[str, list[str]] = {}
    for name, reason in reasons.items():
        topics.setdefault(reason, []).append(name)
    return tuple(
        f"{counted(len(names), 'topic')} will no longer be spread evenly over the brokers "
        f"({first_names(names)}): {reason}"
        for reason, names in topics.items()
    )


def missed_warnings(planned: BalancedReplicas) -> tuple[str, ...]:
    """Return a sentence for each goal that a plan does not reach."""
    sentences = []
    for measure, broker, load, share, obstacle in planned.missed:
        text = size_text if measure == "bytes" else count_text if measure in ("replicas", "leaders") else rate_text
        sentences.append(
            f"the balance of {'writes' if measure == 'rate' else measure} is not reached: broker {broker} has "
            f"{text(load)} for a share of {text(share)}; {obstacle}"
        )
    return tuple(sentences)


class MoveGoal(NamedTuple):
    """See BalanceGoal. `factors`: replication factors by topic. `pinned`: names and shell patterns of topics that stay
    where they are. `topics`: names and patterns of the only topics that count and move. `to_brokers`: the brokers over
    which the replicas and leaders of these topics are spread. `rates_ms`: the period of the rates, if one was named."""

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
    topics: tuple[str, ...] = ()
    to_brokers: tuple[int, ...] = ()
    rates_ms: int | None = None

    @property
    def has_rates(self) -> bool:
        return "rate" in (self.by, self.then_by)

    @property
    def title(self) -> str:
        """Empty when nothing is to be achieved."""
        topics = f"topic{'s' * (len(self.topics) > 1 or any(map(is_pattern, self.topics)))} {first_names(self.topics)}"
        brokers = f"broker{'s' * (len(self.to_brokers) > 1)} {first_names(map(str, self.to_brokers))}"
        parts = [f"move {topics} to {brokers}"] if self.to_brokers else []
        parts += [f"drain broker {broker}" for broker in self.drain]
        parts += [f"replace broker {old} by {new}" for old, new in self.replace.items()]
        for count in dict.fromkeys(self.factors.values()):
            names = [name for name, factor in self.factors.items() if factor == count]
            subject = "" if SELECTED in names else f" of topic{'s' * (len(names) > 1)} {first_names(names)}"
            parts.append(f"change the replication factor{subject} to {count}")
        measures = f"{self.by} and {self.then_by}" if self.then_by else self.by
        wishes = {"repair racks": self.repair_racks, f"balance {measures}": self.by, "balance leaders": self.leaders}
        title = ", ".join([*parts, *(text for text, wanted in wishes.items() if wanted)])
        return f"{title} for {topics}" if title and self.topics and not self.to_brokers else title

    @property
    def emptied(self) -> list[int]:
        """The brokers that must be empty afterwards: none if only some topics may move."""
        return [] if self.topics or self.pinned else [*self.drain, *self.replace]

    @property
    def _brokers(self) -> list[int]:
        return [*self.drain, *self.replace, *self.replace.values(), *self.excluded]

    def check(self) -> None:
        """Raises UsageError."""
        if not self.title:
            raise UsageError(
                "no reassignment goal was named, such as balancing or draining brokers",
                "add a reassignment goal, for example --topic orders --to-brokers 4,5,6, --balance bytes or --drain 4",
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
        if self.rates_ms is not None and not self.has_rates:
            raise UsageError(
                "--rates-over has no effect on a goal without rates",
                "add --balance rate or --balance bytes,rate, or leave out --rates-over",
            )
        if self.rates_ms is not None and not 10_000 <= self.rates_ms <= 365 * 86_400_000:
            raise UsageError("--rates-over must be from 10s to 365d", "for example, use --rates-over 24h")
        self._check_selection()
        for name, factor in self.factors.items():
            if name != SELECTED:
                check_name(name)
            if factor < 1:
                raise UsageError(
                    f"a topic cannot have {counted(factor, 'replica')}", "use a replication factor of 1 or more"
                )

    def _check_selection(self) -> None:
        if not self.topics and (self.to_brokers or SELECTED in self.factors):
            option = "--to-brokers" if self.to_brokers else "--replication-factor N"
            raise UsageError(f"{option} needs the topics", "add --topic NAME, or --topic '*' for all topics")
        if self.to_brokers and self._brokers:
            raise UsageError(
                "--to-brokers cannot be combined with --drain, --replace or --exclude",
                "in --to-brokers, name exactly the brokers that should hold the topics",
            )
        if len(set(self.to_brokers)) < len(self.to_brokers):
            raise UsageError(f"a broker is named twice in --to-brokers {','.join(map(str, self.to_brokers))}")
        for option, names in (("--topic", self.topics), ("--pin", self.pinned)):
            refuse_regexes((name for name in names if not is_pattern(name)), option)
        for name in self.topics:
            if not is_pattern(name) and not legal(name):
                hint = f"repeat --topic for each topic; {Command('reassign move')} moves single partitions"
                raise UsageError(f"--topic {name}: neither a topic name nor a shell pattern", hint)
        for name in self.factors.keys() - {SELECTED}:
            if self.topics and not matches(name, self.topics):
                raise UsageError(f"--replication-factor names topic {name}, which --topic does not select")

    def selected(self, snapshot: Snapshot) -> set[str]:
        """Return the topics that count for the goal."""
        if not self.topics:
            return set(snapshot.topics)
        return {name for name in snapshot.topics if matches(name, self.topics) and not matches(name, self.pinned)}

    def unused_warnings(self) -> tuple[str, ...]:
        """Return the warning about a tolerance where the goal has no shares."""
        if self.by or self.leaders or self.to_brokers:
            return ()
        is_given = self.tolerance_percent != MoveGoal().tolerance_percent
        return unused("without --balance, --leaders or --to-brokers", {"--tolerance": is_given})

    def pattern_warnings(self, snapshot: Snapshot) -> list[str]:
        """Return the warnings about the patterns of topics. For --topic, raises as `require_matches`."""
        warnings = require_matches(filter(is_pattern, self.topics), snapshot.topics, "topic", "--topic")
        findings = checked_patterns(filter(is_pattern, self.pinned), snapshot.topics, "topic", "--pin")
        return [*warnings, *(finding.sentence for finding in findings)]

    def factors_of(self, snapshot: Snapshot) -> dict[str, int]:
        """Return the replication factors that were asked for, by topic."""
        shared = dict.fromkeys(self.selected(snapshot), self.factors[SELECTED]) if SELECTED in self.factors else {}
        return shared | {name: factor for name, factor in self.factors.items() if name != SELECTED}

    def capacities(self, snapshot: Snapshot) -> Capacities:
        """Return the capacities that the shares follow. --to-brokers alone asks for an even spread."""
        if self.to_brokers and self.by is None:
            return Capacities({})
        return capacities_of(facts_of(snapshot).log_dirs, snapshot.brokers, {*self.drain, *self.replace})

    def offline(self, snapshot: Snapshot) -> list[HeldPartition]:
        """Return the partitions without a leader on the stopped brokers that are drained or replaced. The plan leaves
        these partitions out, and repairs the others."""
        stopped = set(self.emptied).difference(snapshot.brokers)
        partitions = every_partition(snapshot) if stopped else ()
        return [one for one in partitions if one.partition.leader is None and stopped & {*one.partition.replicas}]

    def targets(self, snapshot: Snapshot) -> tuple[list[TargetReplicas], BalancedReplicas]:
        """Return the targets of the moves, with the partitions that are on their way to the goal already. Raises
        Declined, OperationFailed."""
        partitions, facts = every_partition(snapshot), facts_of(snapshot)
        self._refuse_unknown(snapshot, partitions)
        if self.by in ("bytes", "rate") and partitions and not facts.sizes:
            raise OperationFailed(
                "the cluster does not report the sizes of partitions",
                f"balance by replica count instead: {Command('reassign execute --balance replicas')}",
            )
        selected, factors = self.selected(snapshot), self.factors_of(snapshot)
        partitions = [one for one in partitions if one.place[0] in selected]
        drained = set(self.drain)
        if self.to_brokers:
            self._refuse_unfit_brokers(snapshot, partitions, factors)
            drained = {*snapshot.brokers, *(broker for one in partitions for broker in one.target)} - {*self.to_brokers}
        leaving = {*drained, *self.replace}
        affected = [
            one
            for one in partitions
            if self.to_brokers or one.place[0] in factors or leaving & {*one.partition.replicas}
        ]
        lost = {one.place for one in self.offline(snapshot)}
        if repairable := [one for one in affected if one.place not in lost]:
            affected, partitions = repairable, [one for one in partitions if one.place not in lost]
        refuse_leaderless(affected)
        pinned = {name for name in selected if matches(name, self.pinned)}
        # While one broker is filled, no other receives replicas, and `node undrain` lifts its cordon in the same plan.
        closed = facts.closed_brokers if self.fill is None else frozenset()
        goal = BalanceGoal(
            {one.node_id: one.rack for one in snapshot.brokers.values()},
            self.by or ("replicas" if self.to_brokers else None),
            self.tolerance_percent,
            frozenset(drained),
            self.replace,
            closed.union(self.excluded) - leaving,
            self.repair_racks or bool(self.to_brokers),
            self.leaders or bool(self.to_brokers),
            room_bytes(facts.log_dirs),
            self.fill,
            then_by=self.then_by,
            fenced_racks=facts.fenced_racks,
            capacities=self.capacities(snapshot).by_broker,
        )
        if not self.has_rates:  # they were read only for the report
            facts = facts._replace(mean_write_rates={}, read_rates={})
        placed = (_placed(one, facts, factors.get(one.place[0], 0), one.place[0] in pinned) for one in partitions)
        found = balance(placed, goal)
        wanted = {one.place: one.target for one in affected if one.is_moving} | found.moved
        return [TargetReplicas(place, replicas) for place, replicas in sorted(wanted.items())], found

    def _refuse_unfit_brokers(
        self, snapshot: Snapshot, partitions: list[HeldPartition], factors: Mapping[str, int]
    ) -> None:
        for broker in self.to_brokers:
            refuse_unknown(broker, snapshot)
        if closed := sorted(facts_of(snapshot).closed_brokers.intersection(self.to_brokers)):
            raise Declined(
                f"broker {closed[0]} accepts no new replicas: its log directories are cordoned or offline",
                f"leave the broker out of --to-brokers, or lift a cordon with {Command(t'node undrain {closed[0]}')}",
            )
        count = len(self.to_brokers)
        factor, topic = max((factors.get(one.place[0], len(one.target)), one.place[0]) for one in partitions)
        if factor > count:
            raise Declined(
                f"topic {topic} needs {factor} brokers for its replication factor, but --to-brokers names {count}",
                f"name at least {factor} brokers, or lower the replication factor with --replication-factor {count}",
            )

    def _refuse_unknown(self, snapshot: Snapshot, partitions: list[HeldPartition]) -> None:
        """Refuse names and brokers that the cluster lacks. A typing mistake in a pin or an exclusion would move what
        was to stay."""
        known = {*snapshot.brokers, *(broker for one in partitions for broker in one.partition.replicas)}
        if unknown := [broker for broker in self._brokers if broker not in known]:
            hint = f"known brokers: {', '.join(map(str, sorted(known)))}"
            raise OperationFailed(f"broker {unknown[0]} is not running and holds no replica: check the id", hint)
        named = [name for name in (*self.factors, *self.pinned, *self.topics) if not is_pattern(name)]
        refuse_missing_topics(named, snapshot)
        self.pattern_warnings(snapshot)
        if self.topics and not self.selected(snapshot):
            raise UsageError("--pin keeps every topic that --topic selects where it is")
        if (factor := max(self.factors.values(), default=0)) > len(snapshot.brokers):
            raise Declined(
                f"cannot place {counted(factor, 'replica')} per partition: the number of running brokers is "
                f"{len(snapshot.brokers)}",
                f"start more brokers first; run {Command('node list')} to list the brokers",
            )


def _placed(one: HeldPartition, facts: MoveFacts, factor: int, is_pinned: bool) -> PlacedPartition:
    size_bytes, bytes_per_s = facts.sizes.get(one.place, 0), facts.mean_write_rates.get(one.place, 0)
    is_fixed = is_pinned or one.partition.leader is None
    return PlacedPartition(
        one.place,
        one.target,
        size_bytes,
        is_fixed,
        bytes_per_s,
        factor,
        one.lagging,
        facts.read_rates.get(one.place, 0),
    )
