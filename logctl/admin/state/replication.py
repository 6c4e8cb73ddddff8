"""Plans the reassignment that gives existing topics their declared replication factors."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic, observe
from logctl.admin.contexts.session import Session
from logctl.admin.journal.cluster_plans import cluster_plans
from logctl.admin.journal.lease_wait import wait_for_leases
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.listings.wording import join_names
from logctl.admin.moves.facts import facts_of
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.journalled import targets_of, unfinished_reassignments
from logctl.admin.moves.leftovers import CLAIMS, minimum_restoration, open_claims, restoration, running_elsewhere
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.lowered_minimum import lowerings_in
from logctl.admin.moves.reassign import Reassign
from logctl.admin.moves.reassignments import MOVES
from logctl.admin.moves.throttles import throttle_settings
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.files import Declared
from logctl.admin.topics.min_isr import planned_min_isr
from logctl.client.connection.link import NotOffered
from logctl.common.advice import Command
from logctl.common.errors import LogctlError


def has_other_factor(wanted: DeclaredTopic, topic: Topic) -> bool:
    """Return whether a partition is known to have another number of replicas than declared."""
    if wanted.replication_factor is None or not topic.replication_factor:
        return False
    return {topic.replication_factor, topic.most_replicas} != {wanted.replication_factor}


class FactorChanges(NamedTuple):
    """A reassignment with its own snapshot, because a move needs all topics, disks and write rates."""

    factors: dict[str, int]
    limits: MoveLimits
    snapshot: Snapshot

    def inserted_into(self, plans: Sequence[Plan]) -> list[Plan]:
        """Return the plans with the move, which takes long and so comes as late as possible.

        Two changes of a moved topic follow the move: a higher min.insync.replicas would block writes until then, and
        new partitions get as many replicas as the existing partitions."""
        move = Reassign(MoveGoal(factors=self.factors), self.limits).plan(self.snapshot)
        earlier = [plan for plan in plans if not self._follows_move(plan)]
        return [*earlier, move, *filter(self._follows_move, plans)]

    def _follows_move(self, plan: Plan) -> bool:
        changes = [
            change
            for change in plan.changes
            if change.resource.kind == "topic" and change.resource.name in self.factors
        ]
        present = facts_of(self.snapshot).min_isr
        raises_minimum = any(minimum > present.get(name, 1) for name, minimum in planned_min_isr(changes).items())
        return raises_minimum or any("partitions" in (change.after or {}) for change in changes)


def factor_changes(
    session: Session, declared: Declared, limits: MoveLimits, *, may_be_throttled: bool
) -> FactorChanges | None:
    """Read what the move needs; None if all topics have their replication factors."""
    factors = {topic.name: topic.replication_factor for topic in declared.topics if topic.replication_factor}
    if not factors:
        return None
    # A scope needs all topics anyway, and equal metadata is decoded once.
    request = SnapshotRequest(None if declared.scoped("topics") else tuple(factors))
    if not may_be_throttled and _has_settled_factors(declared, observe(session, request)):
        return None
    if "moving" not in limits.allowed and is_shared(session.cluster):
        wait_for_leases(session, _moves_elsewhere(session, set(factors)))
    seen = observe(session, request)
    is_moving = any(topic.leaving for name, topic in seen.topics.items() if name in factors)
    unfinished = _interrupted_topics(session) if is_moving else set()
    moved = [
        wanted
        for wanted in declared.topics
        if wanted.name in seen.topics
        and (wanted.name in unfinished or has_other_factor(wanted, seen.topics[wanted.name]))
    ]
    if not (moved and seen.offers_reassignment):
        return None
    rates = [topic.throttle_bytes_per_s for topic in moved if topic.throttle_bytes_per_s]
    if rates and limits.is_default:
        limits = limits._replace(bytes_per_s=min(rates), adapts=False, is_default=False)
    limits = limits._replace(at_once=min((topic.batch for topic in moved if topic.batch), default=None))
    try:
        snapshot = observe(session, Reassign(None, limits).wants())
    except NotOffered as error:
        item = next(item for item in declared.of("topics") if item.wanted is moved[0])
        present = seen.topics[moved[0].name].replication_factor
        message = f"{item.where}: {item} has replication factor {present}, not {moved[0].replication_factor}"
        raise NotOffered(f"{message}: {error.message}", f"declare the replication factor {present}") from error
    return FactorChanges({topic.name: factors[topic.name] for topic in moved}, limits, snapshot)


def _has_settled_factors(declared: Declared, seen: Snapshot) -> bool:
    """Return whether the existing topics have their declared replication factors, and none is moving."""
    existing = ((wanted, seen.topics[wanted.name]) for wanted in declared.topics if wanted.name in seen.topics)
    return not any(topic.leaving or has_other_factor(wanted, topic) for wanted, topic in existing)


def leftover_settings(session: Session, declared: Declared) -> Plan:
    """Plan the removal of the temporary settings that moves of declared topics have left."""
    names, throttles = {topic.name for topic in declared.topics}, _leftover_throttles(session, declared)
    if not names or names.isdisjoint(lowerings_in(cluster_plans(session.cluster))):
        return throttles
    snapshot = observe(session, SnapshotRequest(resources=(MOVES, CLAIMS)))
    return merge_plans("", [minimum_restoration(snapshot, topics=names), throttles], session.cluster.cluster_id)


def _leftover_throttles(session: Session, declared: Declared) -> Plan:
    """Plan the removal of the throttles that a team's moves of declared topics have left, and warn of the others."""
    names, cluster = {topic.name for topic in declared.topics if topic.replication_factor}, session.cluster
    if not names:
        return Plan("")
    if not (claims := open_claims(cluster, session.deadline)):
        return Plan("", consequences=_unowned_throttle_warnings(session, names))
    claims = [entry for entry in claims if names & entry.claim.partitions.keys()]
    left_over = [entry for entry in claims if entry.is_left_over]
    if is_shared(cluster):
        plan = merge_plans("", [restoration(left_over)], cluster.cluster_id)
        return plan.with_consequences(warning("throttle-stays", text) for text in running_elsewhere(claims))
    warnings = (
        f"the move of {join_names(sorted(names & claim.partitions.keys()))} has ended, but the replication throttle of "
        f"plan {claim.plan_id} is still set; remove the throttle with {Command('reassign throttle clear')}"
        for claim, *_ in left_over
    )
    return Plan("").with_consequences(warning("throttle-stays", text) for text in warnings)


def _unowned_throttle_warnings(session: Session, topics: set[str]) -> tuple[Consequence, ...]:
    """Return a warning for the topics that name single replicas as throttled, as only a move does."""
    settings = {}
    with suppress(LogctlError):
        settings = throttle_settings(session.cluster, (), sorted(topics), session.deadline)
    throttled = [entity.name for entity, values in settings.items() if set(values.values()) - {None, "", "*"}]
    message = (
        f"a move from another machine or tool has throttled replicas of {join_names(throttled)}; if the throttle "
        f"outlasts the move, remove it with {Command('reassign throttle clear --all')}"
    )
    return (warning("throttle-stays", message, topics=throttled),) if throttled else ()


def _moves_elsewhere(session: Session, topics: set[str]) -> list[str]:
    """Return the ids of other machines' running plans that move any of the topics."""
    return [
        record.plan_id
        for record in unfinished_reassignments(session.cluster, session.deadline)
        if record.is_foreign and record.running and any(target.place[0] in topics for target in targets_of(record))
    ]


def _interrupted_topics(session: Session) -> set[str]:
    """Return the topics whose replication factor an interrupted reassignment was changing. Another machine's move
    counts while it seems to run, because a killed job keeps its lease for some seconds."""
    return {
        topic
        for record in unfinished_reassignments(session.cluster, session.deadline)
        if record.is_foreign or not record.running
        for step in record.document["steps"]
        for topic in step["arguments"].get("factor_topics", ())
    }
