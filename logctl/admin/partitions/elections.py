"""Elects leaders: the preferred replica (the first in the list), or, with data loss, any replica that is alive.

A preferred election is what brokers do by themselves every few minutes, so it is safe: clients follow within one
request. It cannot be undone, since no API elects a chosen replica. An unclean election gives a
partition without a leader to a replica that is behind: the records it lacks are gone (KIP-460).

A partition is observed as 'orders:3': its leader and its preferred leader.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from enum import Enum
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import Effect, StepContext, on_each
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Partition, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.partition_files import read_partition_file
from logctl.admin.partitions.partitions import named_partitions, parse_place, partitions_now, place_text
from logctl.client.admin.partitions import elect_leaders
from logctl.client.capabilities import need
from logctl.client.positions import TopicPartition, by_topic
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError

_NAMED_AT_MOST: Final = 5


class ElectArguments(TypedDict):
    kind: str
    partitions: Sequence[Sequence[Any]]  # [topic, partition]


class ElectionType(Enum):
    """The value is ElectLeaders' election type."""

    PREFERRED = 0
    UNCLEAN = 1


class Elect(NamedTuple):
    """Elect leaders of these topics' partitions (None: all of a topic), or of the whole cluster with `places` None.

    Partitions that need no election are left as they are; with `places` None so are those without a candidate, while
    a named one is for the cluster to refuse.
    """

    kind: ElectionType
    places: Mapping[str, tuple[int, ...] | None] | None = None

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        if self.places is not None and not self.places:
            hint = "name the partitions as TOPIC or TOPIC:PARTITION, or give --all-topic-partitions"
            raise UsageError("no partition was named", hint)

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None if self.places is None else tuple(self.places), near=True)

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        which = "preferred leaders" if self.kind is ElectionType.PREFERRED else "leaders, allowing unclean election"
        title = f"elect {which}"
        chosen = named_partitions(snapshot, self.places or dict.fromkeys(snapshot.topics))
        candidates = {place: partition for place, partition in chosen.items() if self._needed(partition)}
        hopeless = {
            place: why for place, partition in candidates.items() if (why := self._why_not(partition, snapshot))
        }
        unelected = tuple(
            warning(
                "leader-not-electable",
                f"partition {place_text(place)}: {why}",
                topic=place[0],
                partition=place[1],
                reason=why,
            )
            for place, why in hopeless.items()
        )
        if not candidates:
            return Plan(title, notes=self._already(chosen))
        if len(hopeless) == len(candidates):
            reasons = "; ".join(entry.message for entry in unelected[:_NAMED_AT_MOST])
            raise OperationFailed(
                f"no leader can be elected: {reasons}", f"{_in_sync_hint()}; start the offline brokers"
            )
        named = self.places is not None
        elected = {place: partition for place, partition in candidates.items() if named or place not in hopeless}
        resources = tuple(_resource(place) for place in elected)
        return Plan(
            title,
            changes=tuple(self._change(place, partition) for place, partition in elected.items()),
            steps=(self._step(list(elected)),),
            consequences=unelected,
            wants=SnapshotRequest(resources=resources),
        )

    def _needed(self, partition: Partition) -> bool:
        if self.kind is ElectionType.UNCLEAN:
            return partition.leader is None
        return bool(partition.replicas) and partition.leader != partition.replicas[0]

    def _why_not(self, partition: Partition, snapshot: Snapshot) -> str:
        """Return why no replica can be elected, or '' if there is a candidate."""
        if self.kind is ElectionType.UNCLEAN:
            alive = [
                broker
                for broker in partition.replicas
                if broker in snapshot.brokers and broker not in partition.offline
            ]
            return "" if alive else "no replica of the partition is online"
        preferred = partition.replicas[0]
        if preferred not in snapshot.brokers:
            return f"the preferred leader, broker {preferred}, is offline"
        return "" if preferred in partition.isr else f"the preferred leader, broker {preferred}, is not in sync"

    def _already(self, fine: Mapping[TopicPartition, Partition]) -> tuple[str, ...]:
        if not fine:
            return ("there are no partitions to elect leaders for",)
        preferred = self.kind is ElectionType.PREFERRED
        if len(fine) <= _NAMED_AT_MOST:
            so = "is led by the preferred replica" if preferred else "has a leader"
            return tuple(f"partition {place_text(place)} {so} already" for place in fine)
        so = "are led by their preferred replicas" if preferred else "have a leader"
        return (f"{len(fine)} partitions {so} already",)

    def _change(self, place: TopicPartition, partition: Partition) -> Change:
        if self.kind is ElectionType.PREFERRED:
            return Change(_resource(place), {"leader": partition.leader}, {"leader": partition.replicas[0]})
        return Change(_resource(place), {"has_leader": False}, {"has_leader": True})

    def _step(self, places: list[TopicPartition]) -> Step:
        unclean = self.kind is ElectionType.UNCLEAN
        change = "a live replica the leader" if unclean else "the preferred replica the leader"
        sentence = f"make {change} of {_listed(places)}" + (
            ", losing the records that the new leader lacks" if unclean else ""
        )
        arguments: ElectArguments = {"kind": self.kind.name.lower(), "partitions": [list(place) for place in places]}
        return Step(elect.name, sentence, arguments, about=tuple(_resource(place) for place in places))


def loss_sentence(places: list[TopicPartition]) -> str:
    """Return what an unclean election in these partitions risks."""
    return f"acknowledged records of {_listed(places)} can be lost permanently if the new leader lacks them"


def _resource(place: TopicPartition) -> Resource:
    return Resource("partition", place_text(place))


def _listed(places: list[TopicPartition]) -> str:
    names = join_names(map(place_text, places), _NAMED_AT_MOST)
    return f"partition {names}" if len(places) == 1 else f"{len(places)} partitions: {names}"


# -- files -----------------------------------------------------------------------------------------------------------

_FORM: Final = '{"partitions": [{"topic": "orders", "partition": 0}]}'


def read_places(text: str, path: str) -> dict[str, tuple[int, ...] | None]:
    """Parse the partitions in a file as kafka-leader-election takes it: {"partitions": [{"topic", "partition"}]}.
    Raises UsageError that names the file and the line or the entry."""
    places = by_topic(entry.place for entry in read_partition_file(text, path, _FORM).entries)
    return {topic: tuple(numbers) for topic, numbers in places.items()}


# -- looking and doing -----------------------------------------------------------------------------------------------


def observe_partitions(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read each partition ('orders:3') as {"leader", "has_leader", "preferred", "isr"}; leader null while there is
    none."""
    found, failures = partitions_now(session.cluster, map(parse_place, names), session.deadline)
    return ObservedStates({place_text(place): _state(partition) for place, partition in found.items()}, failures)


def _state(partition: Partition) -> dict[str, Any]:
    return {
        "leader": partition.leader,
        "has_leader": partition.leader is not None,
        "preferred": partition.replicas[0] if partition.replicas else None,
        "isr": list(partition.isr),
    }


def _election_effects(arguments: ElectArguments, context: StepContext) -> Iterator[Effect]:
    if arguments["kind"].lower() == "unclean":
        places = [(topic, number) for topic, number in arguments["partitions"]]
        yield Effect(warning=warning("unclean-election", loss_sentence(places), partitions=[*map(place_text, places)]))
        yield from on_each("topic", "partitions", Risk.DESTRUCTIVE, deletes=True)(arguments, context)


def _is_undone_by(election: Step, plan: Plan, undone: Sequence[Step]) -> bool:
    """Return whether the undo of the plan's moves reverses the election. That undo elects the earlier preferred
    replicas, so it does if those replicas were the leaders."""
    preferred = {
        f"{topic}:{number}": brokers[0]
        for step in reversed(undone)
        if step.action == "replicas.move" and step.undo
        for topic, number, brokers in step.undo.arguments.get("partitions", ())
    }
    returning = {
        resource
        for resource, before, _ in plan.changes
        if resource.kind == "partition" and (before or {}).get("leader", -1) == preferred.get(resource.name, "")
    }
    return bool(election.about) and returning.issuperset(election.about)


@action("partition.elect", _election_effects, apis=("ElectLeaders",), words="elect leaders", is_undone_by=_is_undone_by)
def elect(session: Session, arguments: ElectArguments, dry: bool) -> dict[Any, Any]:
    """Elect the leaders of an Elect step. Kafka has no dry run for this request. A partition that no longer needs an
    election counts as done."""

    need(session.cluster, "ElectLeaders", session.deadline)
    if dry:
        return {}
    partitions = [(topic, number) for topic, number in arguments["partitions"]]
    refusals = elect_leaders(
        session.cluster, ElectionType[arguments["kind"].upper()].value, partitions, session.deadline
    )
    for error in filter(None, refusals.values()):
        error.hint = _hint(error.kafka_name)
    return {_resource(partition): error for partition, error in refusals.items()}


def _hint(kafka_name: str) -> str:
    if kafka_name == "ELIGIBLE_LEADERS_NOT_AVAILABLE":
        return "start a broker that has a replica of the partition, and try again"
    return _in_sync_hint() if kafka_name == "PREFERRED_LEADER_NOT_AVAILABLE" else ""


def _in_sync_hint() -> str:
    return f"run {Command('partition list --no-preferred-leader')} to see the in-sync replicas"


PARTITION_KIND: Final = ResourceKind(
    "partition",
    actions=(elect,),
    observe=observe_partitions,
    has_wide_consequences=True,
    shown_by="partition list",
)
