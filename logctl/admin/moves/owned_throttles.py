"""Throttles that belong to a plan: set for its moves, and put back as they were.

Theory of operation
-------------------
    throttles.set       the rate, on the brokers that take part
    replicas.move ...   each wave names its replicas on their topics, and takes these names out again
    throttles.restore   rates and names as they were before

The steps carry a `ThrottleClaim` with the settings of before, so the journal has these before anything is set, and any
later run can put them back (`leftovers.py`). Names that others add meanwhile for other partitions stay.
A rate that an operator sets meanwhile holds for the rest of the plan, and ends with the plan. Rates that
another move uses stay until that move ends (`overlap.py`).

Throttles end as they began and vary in between, so the plan has no state of them: the last step verifies itself.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.automatic_rates import as_automatic, is_automatic
from logctl.admin.changes.config_values import entries_of
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import IMPLIED, Change, Plan, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource
from logctl.admin.configs.changes import alter_settings
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import rate_text
from logctl.admin.moves.balance.waves import Wave
from logctl.admin.moves.facts import reported_log_dirs
from logctl.admin.moves.held import first_names
from logctl.admin.moves.overlap import RESTORE_THROTTLES, rates_in_use
from logctl.admin.moves.throttles import LOG_DIR_RATE, RATES, REPLICAS, ThrottleSettings, throttle_settings
from logctl.client.admin.configs import Entity
from logctl.client.admin.partitions import under_way
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, StalePlan

_RIGHT_HINT: Final = "a throttle needs AlterConfigs there; add --throttle none to move replicas without a throttle"
SET_THROTTLES: Final = "throttles.set"
_OWN: Final = "rates"
_PATIENCE_S: Final = 3.0
_PROPAGATION_S: Final = 5.0
Edits = Mapping[Entity, Mapping[str, Any]]


class ClaimArguments(TypedDict):
    claim: dict[str, Any]  # a ThrottleClaim
    implied: NotRequired[bool]


class SetThrottlesArguments(ClaimArguments):
    replaces: bool


class ThrottleClaim(NamedTuple):
    """What a plan throttles, in plain values. `rates` by broker and `lists` by topic: the settings of before.
    `plan_id`: of the plan that has set them, where another one puts them back."""

    bytes_per_s: int
    partitions: Mapping[str, Sequence[int]]
    rates: Mapping[str, Mapping[str, str | None]]
    lists: Mapping[str, Mapping[str, str | None]]
    adapts: bool = False
    plan_id: str = ""

    @property
    def resource(self) -> Resource:
        return Resource("throttles", self.plan_id or _OWN)

    @property
    def places(self) -> list[TopicPartition]:
        return [(topic, number) for topic, numbers in self.partitions.items() for number in numbers]

    @property
    def first_rate(self) -> str:
        """The value that the brokers' settings get at the start."""
        return str(as_automatic(self.bytes_per_s) if self.adapts else self.bytes_per_s)

    def for_waves(self) -> dict[str, Any]:
        """Return the part of the claim that each wave needs."""
        rates = {broker: before[RATES[0]] for broker, before in self.rates.items()}
        return {"bytes_per_s": self.bytes_per_s, "adapts": self.adapts, "rates": rates}

    def settings(self, cluster: Cluster, deadline: Deadline) -> ThrottleSettings:
        cluster.refresh(deadline)
        return throttle_settings(cluster, map(int, self.rates), self.lists, deadline)

    def restored(self, now: ThrottleSettings) -> ThrottleSettings:
        """Return the settings without this claim."""
        found = {entity: dict(values) for entity, values in now.items()}
        for (kind, name), values in found.items():
            if kind == "broker":
                values |= self.rates.get(name, {})
            else:
                for setting, before in self.lists.get(name, {}).items():
                    values[setting] = _without(values[setting], self.partitions[name], before)
        return found

    def without(self, rates: Collection[tuple[str, str]]) -> ThrottleClaim:
        """Return the claim without these rates, each given by its broker and its setting."""
        kept = {
            broker: {name: text for name, text in before.items() if (broker, name) not in rates}
            for broker, before in self.rates.items()
        }
        return self._replace(rates={broker: before for broker, before in kept.items() if before})

    def is_needed(self, cluster: Cluster, deadline: Deadline) -> bool:
        """Whether one of its partitions is moving."""
        if not any(LOG_DIR_RATE in rates for rates in self.rates.values()):
            return bool(under_way(cluster, self.places, deadline))
        log_dirs = reported_log_dirs(cluster, deadline, self.partitions)
        return any(replica.is_future for one in log_dirs for replica in one.replicas)


def _without(text: str | None, partitions: Iterable[int], before: str | None) -> str | None:
    """Return a list of partition:broker without what was added for these partitions."""
    own, earlier = set(map(str, partitions)), set(entries_of(before or ""))
    kept = [entry for entry in entries_of(text or "") if entry in earlier or entry.partition(":")[0] not in own]
    return before if set(kept) == earlier else ",".join(kept) or None


def claim_of(
    before: ThrottleSettings,
    places: Iterable[TopicPartition],
    brokers: Iterable[int],
    bytes_per_s: int,
    rates: Sequence[str],
) -> ThrottleClaim:
    """Return the claim of a move on these partitions and brokers. `rates`: the settings that are set. Raises
    OperationFailed where those of before are not known."""

    def of(kind: str, name: str, settings: Sequence[str]) -> dict[str, str | None]:
        if Entity(kind, name) not in before:
            raise OperationFailed(
                f"the replication throttles of {kind} {name} cannot be read",
                f"if a broker has just stopped, repeat the command; otherwise {_RIGHT_HINT}",
            )
        return {setting: before[Entity(kind, name)][setting] for setting in settings}

    partitions = by_topic(places)
    lists = {topic: of("topic", topic, REPLICAS) for topic in partitions if LOG_DIR_RATE not in rates}
    return ThrottleClaim(bytes_per_s, partitions, {str(one): of("broker", str(one), rates) for one in brokers}, lists)


def throttled(plan: Plan, claim: ThrottleClaim, *, replaces: bool, is_implied: bool = False) -> Plan:
    """Return the plan between setting the throttles and putting them back. `replaces`: another plan's rates are in
    force. `is_implied`: the command did not ask for a throttle."""
    rate = f"{rate_text(claim.bytes_per_s)}{' at first' if claim.adapts else ''}"
    sentence = f"throttle replica moves to {rate} on brokers {first_names(claim.rates)}"
    arguments = ClaimArguments(claim=claim._asdict())
    if is_implied:
        arguments[IMPLIED] = True
    limit = Undo(set_throttles.name, sentence, SetThrottlesArguments({**arguments, "replaces": replaces}))
    lift = Undo(restore_throttles.name, "restore the previous replication throttles", arguments)
    steps = Step(*limit, (claim.resource,), lift), *plan.steps, Step(*lift, (claim.resource,), limit)
    return plan._replace(changes=(*plan.changes, Change(claim.resource, {}, {})), steps=steps)


def observe_throttles(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the brokers' throttles. `remaining`: the lowest rate of each broker that has a throttle, whichever plan or
    operator has set it."""
    settings = throttle_settings(session.cluster, session.cluster.brokers, (), session.deadline.at_most(_PATIENCE_S))
    rates = {entity.name: [int(text) for text in values.values() if text] for entity, values in settings.items()}
    remaining = {broker: min(of_broker) for broker, of_broker in rates.items() if of_broker}
    return ObservedStates({name: {"remaining": remaining} if remaining else {} for name in names}, {})


def apply_edits(cluster: Cluster, edits: Edits, deadline: Deadline, dry: bool = False) -> None:
    """Raises the first refusal."""
    wanted = {entity: changes for entity, changes in edits.items() if changes}
    for error in filter(None, alter_settings(cluster, wanted, deadline, dry).values() if wanted else ()):
        raise error


@action(SET_THROTTLES, is_temporary=True)
def set_throttles(session: Session, arguments: SetThrottlesArguments, dry: bool) -> Outcomes:
    """Refuses rates that have changed since the plan was made: the last step would overwrite them with older ones."""
    cluster, deadline = session.cluster, session.deadline
    claim = ThrottleClaim(**arguments["claim"])
    rate, edits = claim.first_rate, {}
    earlier = claim.settings(cluster, deadline)
    for entity, now in earlier.items():
        before = claim.rates[entity.name] if entity.kind == "broker" else {}
        if not arguments["replaces"] and any(
            now[name] not in (text, rate, str(claim.bytes_per_s)) for name, text in before.items()
        ):
            raise StalePlan(
                f"the replication throttle of {entity} has changed since the reassignment was planned",
                "plan the reassignment again",
            )
        edits[entity] = dict.fromkeys(before, rate)
    try:
        apply_edits(cluster, edits, deadline, dry)
    except AccessDenied as error:
        error.hint = _RIGHT_HINT
        raise
    if not dry:
        _await_replacement(cluster, claim, earlier, deadline)
    return {claim.resource: None}


def _await_replacement(cluster: Cluster, claim: ThrottleClaim, earlier: ThrottleSettings, deadline: Deadline) -> None:
    """Brokers show a change late, and the first wave would take the replaced rate for an operator's new choice."""

    def other_rates(settings: ThrottleSettings) -> set[tuple[str, str | None]]:
        rates = {name: values[RATES[0]] for (kind, name), values in settings.items() if kind == "broker"}
        replaced = (broker for broker in rates if RATES[0] in claim.rates[broker])
        return {(broker, rates[broker]) for broker in replaced if rates[broker] not in (None, claim.first_rate)}

    backoff, old = Backoff(), other_rates(earlier)
    while old and (stale := old & other_rates(claim.settings(cluster, deadline))):
        backoff.pause(deadline)
        if deadline.expired:
            raise OperationFailed(
                f"broker {min(stale)[0]} still reports the throttle of an earlier reassignment",
                f"check broker {min(stale)[0]} with {Command('cluster health')}, then repeat the command",
            )


@action(RESTORE_THROTTLES)
def restore_throttles(session: Session, arguments: ClaimArguments, dry: bool) -> Outcomes:
    """Put back the settings from before the claim. A timeout is a failure here, not a doubt: the plan has no state by
    which verification could settle that."""
    claim = ThrottleClaim(**arguments["claim"])
    if dry:
        return {}
    try:
        _restore(session.cluster, claim, session.deadline)
    except DeadlineExceeded as error:
        raise OperationFailed(
            f"replication throttles may still be set: {error.message}",
            f"run {Command('reassign throttle clear')} to remove the throttles",
        ) from None
    return {claim.resource: None}


def _restore(cluster: Cluster, claim: ThrottleClaim, deadline: Deadline) -> None:
    if claim.is_needed(cluster, deadline):
        raise OperationFailed(
            "the replication throttles cannot be removed while partitions are moving",
            f"run {Command('reassign status')} to see the reassignment's progress",
        )
    whole, claim = claim, claim.without(rates_in_use(cluster, deadline))
    if kept := sorted(whole.rates.keys() - claim.rates.keys(), key=int):
        brokers = f"broker{'s' * (len(kept) > 1)} {first_names(kept)}"
        cluster.warn_operator(f"the throttle on {brokers} stays for another reassignment, which is still under way")
    backoff = Backoff()
    # Everything is written, also what seems right: a broker may not show the last change yet.
    apply_edits(cluster, claim.restored(claim.settings(cluster, deadline)), deadline)
    while claim.restored(now := claim.settings(cluster, deadline)) != now:
        backoff.pause(deadline)
        if deadline.expired:
            raise DeadlineExceeded(
                "the replication throttles were removed, but the cluster still reports them",
                f"run {Command('reassign throttle show')} to check whether the throttles are gone",
            )
    if down := [broker for broker in claim.rates if Entity("broker", broker) not in now]:
        hint = f"run {Command('reassign throttle clear')} once the brokers are running again"
        error = OperationFailed(
            f"cannot remove the replication throttle of brokers that are down: {first_names(down)}", hint
        )
        error.stopped_brokers = tuple(map(int, down))
        raise error


class WaveThrottle:
    """Names the replicas of one wave as throttled. `arguments`: from `ThrottleClaim.for_waves`."""

    def __init__(self, cluster: Cluster, wave: Wave, arguments: Mapping[str, Any]) -> None:
        self._cluster = cluster
        self._copying = [move for move in wave if move.adding]
        self._rates_before = arguments["rates"]
        self.brokers = [int(broker) for broker in self._rates_before]
        self._adapts = bool(arguments["adapts"])
        planned = int(arguments["bytes_per_s"])
        self._planned = as_automatic(planned) if self._adapts else planned
        self._added: dict[Entity, dict[str, list[str]]] = {}
        self._rates_seen: dict[tuple[Entity, str], int] = {}
        self._intact: set[Entity] = set()
        self._propagation = Deadline(_PROPAGATION_S)

    @property
    def operator_rate(self) -> int | None:
        """The lowest rate that an operator has set in place of the plan's rate, as last read."""
        return min(
            (rate for (broker, _), rate in self._rates_seen.items() if self._is_chosen(broker, rate)), default=None
        )

    @property
    def bytes_per_s(self) -> int:
        """The rate of the move, as last read."""
        return self.operator_rate or min(filter(self._is_own, self._rates_seen.values()), default=self._planned)

    def _is_own(self, rate: int) -> bool:
        return is_automatic(rate) if self._adapts else rate == self._planned

    def _is_chosen(self, broker: Entity, rate: int) -> bool:
        """Return whether the rate is an operator's. A broker's rate of before the plan may have been restored by
        another run, so that rate never raises a fixed throttle."""
        is_restored = not self._adapts and rate > self._planned and str(rate) == self._rates_before[broker.name]
        return not self._is_own(rate) and not is_restored

    def _read(self, deadline: Deadline) -> ThrottleSettings:
        """Read the throttle settings, and remember the rates."""
        now = throttle_settings(self._cluster, self.brokers, by_topic(move.place for move in self._copying), deadline)
        self._rates_seen |= {
            (entity, name): int(text) for entity in now for name in RATES if (text := now[entity].get(name))
        }
        return now

    def read_operator_rate(self, deadline: Deadline) -> int | None:
        """Read the throttle settings, and return `operator_rate`."""
        self._read(deadline)
        return self.operator_rate

    def begin(self, deadline: Deadline) -> None:
        """Throttle the wave's replicas, at the rate that an earlier wave or an operator has left."""
        now = self._read(deadline)
        self._set_rate(self.bytes_per_s, now, deadline)
        self._added = self._missing_entries(now)
        self._edit_lists("append", deadline)
        self._propagation.renew()

    def lost_settings(self, deadline: Deadline) -> Edits:
        """Return the edits that set the throttle again where it has been removed. Brokers show a change late, so a
        setting counts as removed only after it was seen, or after a few seconds."""
        now = self._read(deadline)
        edits: dict[Entity, dict[str, Any]] = {
            topic: {name: {"append": entries} for name, entries in lists.items()}
            for topic, lists in self._missing_entries(now).items()
            if topic in now
        }
        for entity, values in now.items():
            if entity.kind == "broker" and (unset := [name for name in RATES if values[name] is None]):
                edits[entity] = {name: str(self._rates_seen.get((entity, name), self.bytes_per_s)) for name in unset}
        self._intact |= now.keys() - edits.keys()
        return {entity: edit for entity, edit in edits.items() if entity in self._intact or self._propagation.expired}

    def _missing_entries(self, now: ThrottleSettings) -> dict[Entity, dict[str, list[str]]]:
        """Return the wave's replicas that the settings do not name as throttled, by topic and setting."""
        missing: dict[Entity, dict[str, list[str]]] = {}
        for move in self._copying:
            topic = Entity("topic", move.place[0])
            for setting, brokers in zip(REPLICAS, (move.before, move.adding), strict=True):
                there = entries_of(now.get(topic, {}).get(setting) or "")
                for entry in (f"{move.place[1]}:{broker}" for broker in brokers):
                    if "*" not in there and entry not in there:
                        missing.setdefault(topic, {}).setdefault(setting, []).append(entry)
        return missing

    def adapt(self, bytes_per_s: int, deadline: Deadline) -> None:
        """Set an automatic rate, unless an operator has set a rate. Kafka has no conditional write, so the settings
        are read directly before."""
        now = self._read(deadline)
        if self.operator_rate is None:
            self._set_rate(as_automatic(bytes_per_s), now, deadline)

    def _set_rate(self, bytes_per_s: int, now: ThrottleSettings, deadline: Deadline) -> None:
        """Write the rate to each setting that has neither this rate nor an operator's."""

        def is_due(broker: Entity, text: str | None) -> bool:
            return not text or (int(text) != bytes_per_s and not self._is_chosen(broker, int(text)))

        edits = {
            entity: {name: str(bytes_per_s) for name in RATES if is_due(entity, values[name])}
            for entity, values in now.items()
            if entity.kind == "broker"
        }
        apply_edits(self._cluster, edits, deadline)

    def end(self, deadline: Deadline) -> None:
        """Remove the wave's replicas from the throttled lists. Their new records would otherwise count against the
        throttle of later waves."""
        self._edit_lists("subtract", deadline)

    def _edit_lists(self, edit: str, deadline: Deadline) -> None:
        edits = {topic: {name: {edit: new} for name, new in lists.items()} for topic, lists in self._added.items()}
        apply_edits(self._cluster, edits, deadline)


THROTTLES_KIND: Final = ResourceKind(
    "throttles",
    actions=(set_throttles, restore_throttles),
    observe=observe_throttles,
    shown_by="reassign throttle show",
)
