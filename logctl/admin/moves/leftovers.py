"""Settings that a plan in the journal has set and not put back, because it runs, was interrupted or has failed.

The journal alone does not prove that they are still there: they may have been removed by hand, and others set since. So
a claim counts only while the cluster shows its replicas or its rate. Another machine's claim may be forged: it covers
only throttles that are set, and the preview shows each rate that it would bring back.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import LEASE_ADVICE, cluster_plans
from logctl.admin.journal.history import DONE, FAILED, JournalledPlan
from logctl.admin.listings.units import rate_text
from logctl.admin.moves.held import first_names
from logctl.admin.moves.lowered_minimum import OpenLowering, open_lowerings, plan_of, restoring_step
from logctl.admin.moves.overlap import broker_rates
from logctl.admin.moves.owned_throttles import SET_THROTTLES, ClaimArguments, ThrottleClaim, restore_throttles
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.throttles import ThrottleSettings, throttle_settings
from logctl.admin.partitions.partitions import parse_place
from logctl.client.admin.configs import Entity
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command

CLAIMS: Final = Resource("throttle-claims", "open")
UNCLAIMED: Final = Resource("throttle-claims", "the operator's own")


class OpenClaim(NamedTuple):
    """Throttles that a plan has set and not removed.

    `claim` has only the brokers that answer. `is_running`: a process carries out the plan. `is_needed`: a partition of
    the claim is moving. `unreachable`: the throttled brokers that do not answer. `foreign`: the plan, if it is from
    another machine."""

    claim: ThrottleClaim
    is_running: bool
    is_needed: bool
    unreachable: tuple[str, ...] = ()
    foreign: JournalledPlan | None = None

    @property
    def is_left_over(self) -> bool:
        return not self.is_running and not self.is_needed


def open_claims(cluster: Cluster, deadline: Deadline) -> list[OpenClaim]:
    return claims_among(cluster_plans(cluster), cluster, deadline)


def claims_among(
    records: Sequence[JournalledPlan], cluster: Cluster, deadline: Deadline, *, with_unread: bool = False
) -> list[OpenClaim]:
    """Return the claims of these plans that the cluster shows. `with_unread`: or that a silent broker may show."""
    by_id, found = {record.plan_id: record for record in records}, []
    for whole, is_partly_restored in _unrestored(records):
        record, present = by_id[whole.plan_id], whole.settings(cluster, deadline)
        unreachable = tuple(broker for broker in whole.rates if Entity("broker", broker) not in present)
        reachable_rates = {broker: rates for broker, rates in whole.rates.items() if broker not in unreachable}
        claim = whole._replace(rates=reachable_rates)
        if record.is_foreign:
            unset = {(entity.name, name) for entity, values in present.items() for name in values if not values[name]}
            claim = claim.without(unset)
        rate_may_differ = claim.adapts or is_partly_restored or record.running
        may_be_unread = with_unread and bool(unreachable)
        if _is_shown(claim, present, rate_may_differ=rate_may_differ) or may_be_unread:
            foreign = record if record.is_foreign else None
            found.append(OpenClaim(claim, record.running, whole.is_needed(cluster, deadline), unreachable, foreign))
    return found


def _is_shown(claim: ThrottleClaim, present: ThrottleSettings, *, rate_may_differ: bool) -> bool:
    """Return whether a topic still lists the claim's replicas, or a broker still has the claim's rate."""
    for entity, restored in claim.restored(present).items():
        if restored == present[entity]:
            continue
        has_claimed_rate = str(claim.bytes_per_s) in present[entity].values()
        if entity.kind == "topic" or has_claimed_rate or rate_may_differ:
            return True
    return False


def is_throttling(cluster: Cluster) -> bool:
    """Return whether a process is carrying out a plan that has set throttles and will remove them."""
    return any(_unrestored(record for record in cluster_plans(cluster) if record.running))


def _unrestored(records: Iterable[JournalledPlan]) -> Iterator[tuple[ThrottleClaim, bool]]:
    """Yield each claim with the brokers that no step has restored, and whether other brokers were restored."""
    claims: dict[str, tuple[ThrottleClaim, bool]] = {}
    for record in sorted(records, key=lambda record: record.changed_at):
        for number, step in enumerate(record.document["steps"]):
            if "claim" not in step["arguments"] or number not in record.steps:
                continue
            claim = ThrottleClaim(**step["arguments"]["claim"])
            if step["action"] == SET_THROTTLES:
                if record.step(number).state == FAILED:  # no wave has run, so other rates and lists are not the plan's
                    claim = claim._replace(adapts=False, lists={})
                claims[record.plan_id] = claim._replace(plan_id=record.plan_id), False
            elif record.step(number).state == DONE:
                owners = [claim.plan_id] if claim.plan_id else [record.plan_id, record.undoes]
                for owner in claims.keys() & owners:
                    whole, _ = claims.pop(owner)
                    if rest := {broker: rates for broker, rates in whole.rates.items() if broker not in claim.rates}:
                        claims[owner] = whole._replace(rates=rest, lists={}), True
    yield from claims.values()


def observe_claims(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the open claims, and the settings of brokers and topics with and without those claims."""
    cluster, deadline = session.cluster, session.deadline
    records = cluster_plans(cluster)
    claims = claims_among(records, cluster, deadline)
    state = {"claims": claims, "lowerings": open_lowerings(records, cluster, deadline)}
    seen = ObservedStates({CLAIMS.name: state}, {})
    if UNCLAIMED.name in names:
        settings = throttle_settings(cluster, cluster.brokers, cluster.topic_ids, deadline)
        seen.states[CLAIMS.name] = {**state, "settings": settings}
        for entry in reversed(claims):
            settings = entry.claim.restored(settings)
        seen.states[UNCLAIMED.name] = {"settings": settings}
    return seen


def claims_in(snapshot: Snapshot) -> list[OpenClaim]:
    return list((snapshot.states.get(CLAIMS) or {}).get("claims", ()))


def claims_ending_with(places: Iterable[TopicPartition], snapshot: Snapshot) -> list[OpenClaim]:
    """Return the claims that only the running reassignments of these partitions need. A process that waits for the
    reassignments removes its throttles itself."""
    moving, ending = set(map(parse_place, snapshot.states.get(MOVES) or {})), set(places)
    found = []
    for entry in claims_in(snapshot):
        needed_by = moving.intersection(entry.claim.places)
        if entry.is_needed and not entry.is_running and needed_by and needed_by <= ending:
            found.append(entry)
    return found


def present_settings(snapshot: Snapshot) -> ThrottleSettings:
    return dict((snapshot.states.get(CLAIMS) or {}).get("settings", {}))


def unclaimed_settings(snapshot: Snapshot) -> ThrottleSettings:
    return dict((snapshot.states.get(UNCLAIMED) or {}).get("settings", {}))


def foreign_throttle_warnings(snapshot: Snapshot) -> tuple[Consequence, ...]:
    """Return a warning if brokers have rates that no plan of this journal has set."""
    brokers = broker_rates(unclaimed_settings(snapshot))
    if not brokers:
        return ()
    message = (
        f"the replication throttle on broker{'s' * (len(brokers) > 1)} {first_names(brokers)} stays at "
        f"{rate_text(min(brokers.values()))}: it was set by hand, by another tool, or by logctl from another user or "
        "machine"
    )
    return (warning("foreign-throttle", message, f"{Command('reassign throttle clear --all')} removes it"),)


def running_elsewhere(claims: Iterable[OpenClaim]) -> list[str]:
    """Return a sentence for each claim whose plan another machine is carrying out."""
    return [
        f"another process is running reassignment {entry.claim.plan_id} of {entry.foreign.by} ({LEASE_ADVICE})"
        for entry in claims
        if entry.foreign and entry.is_running
    ]


def restoration(claims: Iterable[OpenClaim]) -> Plan:
    """Return the plan that puts back what these claims have set. Its undo brings no forgotten throttle back."""
    changes, steps, warnings = [], [], []
    for entry in claims:
        claim = entry.claim
        warnings += [
            warning(
                "throttle-stays",
                f"broker {broker} does not answer and keeps the replication throttle of reassignment {claim.plan_id}",
                f"run {Command('reassign throttle clear')} once the broker is running",
            )
            for broker in entry.unreachable
        ]
        sentence = f"remove the throttles of reassignment {claim.plan_id}"
        earlier = [
            f"{name}={text} on broker {broker}"
            for broker, rates in claim.rates.items()
            for name, text in rates.items()
            if entry.foreign and text
        ]
        risk = Risk.SAFE
        if earlier:  # the rates come from another machine's plan, which may be forged
            sentence += f", and set {', '.join(earlier)}"
            risk = Risk.DISRUPTIVE
        lift = Undo(restore_throttles.name, sentence, ClaimArguments(claim=claim._asdict()), risk)
        changes.append(Change(claim.resource, {}, {}))
        steps.append(Step(*lift, (claim.resource,), lift))
    return Plan("", tuple(changes), tuple(steps), consequences=tuple(warnings))


def minimum_restoration(
    snapshot: Snapshot, ending: Iterable[TopicPartition] = (), topics: Collection[str] | None = None
) -> Plan:
    """Return the plan that restores each min.insync.replicas that a stopped plan has left lowered, unless other
    partitions of the topic than `ending` are moving. `topics`: restore only these topics."""
    lowerings: dict[str, OpenLowering] = (snapshot.states.get(CLAIMS) or {}).get("lowerings", {})
    moving = {topic for topic, _ in set(map(parse_place, snapshot.states.get(MOVES) or {})).difference(ending)}
    due = {}
    for topic, entry in lowerings.items():
        is_selected = topics is None or topic in topics
        is_needed = entry.record.running or topic in moving
        if is_selected and not is_needed:
            due[topic] = entry
    risk = Risk.DISRUPTIVE if any(entry.record.is_foreign for entry in due.values()) else Risk.SAFE
    return plan_of(restoring_step({topic: entry.lowering for topic, entry in due.items()})._replace(risk=risk))


THROTTLE_CLAIMS_KIND: Final = ResourceKind("throttle-claims", observe=observe_claims)
