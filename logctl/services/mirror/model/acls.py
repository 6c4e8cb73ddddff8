"""Copies ACLs. acl_rules.py and acl_safeguards.py decide which ACLs the target gets.

The control topic lists the ACLs that the mirror has made (`acl/made/ENTRY`, written before the ACL is created), and
only these are ever deleted. `acl/failover/ENTRY` lists the ACLs that must exist after a failover, and
`acl/narrowed/ENTRY` the source's patterns that became literals, or were left out, because of a topic on the target.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable
from typing import Final, NamedTuple

from logctl.client.admin.acls import create_acls, delete_acls, describe_acls
from logctl.client.admin.groups import list_broker_groups
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.routing import Cluster, refusal
from logctl.client.service_topics import recognise_topics
from logctl.common.errors import LogctlError, OperationFailed
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.model.acl_rules import deny_first, is_deny, is_transactional, translate_acls
from logctl.services.mirror.model.acl_safeguards import (
    denies_without_acl,
    effective_acls,
    for_target,
    is_placeholder,
    missing_placeholders,
)
from logctl.services.mirror.model.control import ControlWriter, MirrorControl, read_control
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.instance_status import MirrorProblem, copies_as_0_4
from logctl.services.mirror.model.names import mirror_maker_topics, state_topics
from logctl.services.mirror.model.topic_plan import TopicsPlan
from logctl.wire.access_control import EVERY_NAME, AccessControlEntry, AclResource, PatternType

_MADE: Final = "acl/made/"
_AT_FAILOVER: Final = "acl/failover/"
_NARROWED: Final = "acl/narrowed/"
_PROPAGATION_S: Final = 10.0


class AclsPlan(NamedTuple):
    """`records` are written before the changes. `other_resources` counts the source's ACLs on the cluster, on
    tokens and on users, which are not copied. `outdated`: the ACLs that are not yet on the target, or
    in the list for the failover, as the source has them. `present`: the target's ACLs before the changes."""

    mirror: str
    to_add: list[AccessControlEntry]
    to_delete: list[AccessControlEntry]
    held_back: list[AccessControlEntry]
    other_resources: int
    records: list[ControlEntry]
    outdated: list[AccessControlEntry]
    present: set[AccessControlEntry]
    problems: list[MirrorProblem]
    narrowed: Collection[AccessControlEntry] = ()

    def exposed(self, target_topics: Iterable[str]) -> set[str]:
        """The topics that may be more open than their originals until the plan is applied."""
        restricting = [*filter(is_deny, self.to_add), *(acl for acl in self.to_delete if not is_deny(acl))]
        pending, added, present = AclIndex(restricting), AclIndex(self.to_add), AclIndex(self.present)
        return {
            name
            for name in target_topics
            if pending.covers(AclResource.TOPIC, name)
            or (added.covers(AclResource.TOPIC, name) and not present.covers(AclResource.TOPIC, name))
        }


def plan_acls(
    source: Cluster,
    target: Cluster,
    topics: TopicsPlan,
    control: MirrorControl,
    deadline: Deadline,
    *,
    as_last_narrowed: bool = False,
) -> AclsPlan:
    """Writes nothing. `as_last_narrowed` is for a user who may see other topics on the target than the mirror's user.
    Raises OperationFailed if a cluster has no authorizer, and AccessDenied."""
    definition = topics.definition
    originals = read_acls(source, "source", deadline)
    for mirror in topics.opposite:
        if mirror.failed_over_ms is None:
            originals -= _stored(mirror.control, _MADE)
    present = read_acls(target, "target", deadline)
    narrowed = narrowed_acls(control)
    target_only = set(narrowed.values()) if as_last_narrowed else _target_only(target, topics, deadline)
    groups = _groups(source, definition, deadline)
    effective, own = effective_acls(source, originals, deadline), present - originals
    wanted = translate_acls(definition, effective, topics.partitions.keys(), groups, target_only, topics.skipped, own)
    wanted, problems = for_target(target, wanted, deadline)
    made, listed = _stored(control, _MADE), _stored(control, _AT_FAILOVER)
    outlived = topics.outlived_copies()
    now = _unchanged_for(outlived, wanted.now, made)
    if not denies_without_acl(target, deadline):
        closed = _closed_copies(source, target, topics, originals, made & present, deadline)
        now |= missing_placeholders(closed, now | (present - made))
    wanted = wanted._replace(now=now, held_back=_unchanged_for(outlived, wanted.held_back, listed - now))
    # A held-back ALLOW must not be added without the DENYs, even if adding those has failed so far.
    at_failover = wanted.held_back | {acl for acl in wanted.now if is_deny(acl) and not is_placeholder(acl)}
    to_add = deny_first(wanted.now - present)
    records = [
        *_entries(_AT_FAILOVER, deny_first(at_failover - listed), encode({})),
        *_entries(_AT_FAILOVER, reversed(deny_first(listed - at_failover)), None),
        *_entries(_MADE, set(to_add) - made, encode({})),
        *_entries(_MADE, made - wanted.now - present, None),
        *_entries(_NARROWED, narrowed.keys() - wanted.narrowed.keys(), None),
    ]
    for acl, topic in wanted.narrowed.items() - narrowed.items():
        records += _entries(_NARROWED, [acl], encode({"topic": topic}))
    to_delete = deny_first(made & present - wanted.now)
    held_back = deny_first(wanted.held_back - present)
    # Placeholders depend on settings that the mirror's user and the user of a failover may not both be able to read.
    outdated = deny_first(acl for acl in {*to_add, *to_delete, *(at_failover ^ listed)} if not is_placeholder(acl))
    if copies_as_0_4(control.instances.values(), now_ms()):
        outdated = [acl for acl in outdated if not is_transactional(acl)]
    others = wanted.other_resources
    return AclsPlan(
        definition.name, to_add, to_delete, held_back, others, records, outdated, present, problems, wanted.narrowed
    )


def _closed_copies(
    source: Cluster,
    target: Cluster,
    topics: TopicsPlan,
    originals: set[AccessControlEntry],
    made: set[AccessControlEntry],
    deadline: Deadline,
) -> set[tuple[AclResource, str]]:
    """The topics and groups of the target that must not be left without an ACL: copies of resources that are closed on
    the source, and copies that no longer follow an original, but have had an ACL so far."""
    definition, on_source, on_target = topics.definition, AclIndex(originals), AclIndex(made)
    closes_all = denies_without_acl(source, deadline)
    outlived = topics.outlived_copies()
    followed = {name for name in topics.partitions if definition.target_topic(name) not in outlived}
    left = set(map(definition.target_topic, topics.stored.keys() - followed))
    closed = {
        (AclResource.TOPIC, definition.target_topic(name))
        for name in followed
        if closes_all or on_source.covers(AclResource.TOPIC, name)
    }
    closed |= {(AclResource.TOPIC, name) for name in left if on_target.covers(AclResource.TOPIC, name)}
    if closes_all or any(acl.resource_type == AclResource.GROUP for acl in originals | made):
        groups = {name for name in _list_groups(source, "source", deadline) if is_followed(definition, name)}
        names = {name for name in groups if closes_all or on_source.covers(AclResource.GROUP, name)}
        literals = [acl for acl in made if _pattern(acl) == (AclResource.GROUP, acl.resource_name, PatternType.LITERAL)]
        if left := {acl.resource_name for acl in literals} - groups - {EVERY_NAME}:
            names |= left.intersection(_list_groups(target, "target", deadline))
        closed |= {(AclResource.GROUP, name) for name in names}
    return closed


def _target_only(target: Cluster, topics: TopicsPlan, deadline: Deadline) -> set[str]:
    """The mirror's state counts also before it exists. Its heartbeats and checkpoints are meant for clients."""
    definition, alias = topics.definition, topics.definition.source_alias
    names = {topic.name for topic in target.refresh(deadline, None).topics}.union(state_topics(definition.name))
    names.difference_update(map(definition.target_topic, topics.partitions))
    return names.difference(recognise_topics(target, names.intersection(mirror_maker_topics(alias)), deadline))


def surplus_acls(
    source: Cluster, target: Cluster, topics: TopicsPlan, control: MirrorControl, deadline: Deadline
) -> list[AccessControlEntry]:
    """For a mirror without a prefix: the target's ALLOWs on the mirrored topics and groups that the source lacks. The
    patterns of both clusters are narrowed alike."""
    definition, target_only = topics.definition, {*narrowed_acls(control).values(), *state_topics(control.name)}
    groups = _groups(source, definition, deadline)

    def copied(cluster: Cluster, side: str) -> set[AccessControlEntry]:
        found = translate_acls(
            definition, read_acls(cluster, side, deadline), topics.partitions, groups, target_only, topics.skipped
        )
        return found.now | found.held_back

    return sorted(acl for acl in copied(target, "target") - copied(source, "source") if not is_deny(acl))


def failover_acls(control: MirrorControl) -> set[AccessControlEntry]:
    """The held-back ACLs, and all DENYs."""
    return _stored(control, _AT_FAILOVER)


def narrowed_acls(control: MirrorControl) -> dict[AccessControlEntry, str]:
    with reading(control.name, "acl"):
        stored = control.with_prefix(_NARROWED).items()
        return {AccessControlEntry(*json.loads(key)): decode(value)["topic"] for key, value in stored}


def _unchanged_for(
    topics: set[str], wanted: set[AccessControlEntry], before: set[AccessControlEntry]
) -> set[AccessControlEntry]:
    """`wanted`, but the ACLs that name one of `topics` stay as `before`. A DENY is added nevertheless."""

    def names_topic(acl: AccessControlEntry) -> bool:
        is_literal = (acl.resource_type, acl.pattern_type) == (AclResource.TOPIC, PatternType.LITERAL)
        return is_literal and acl.resource_name in topics

    return {acl for acl in wanted if is_deny(acl) or not names_topic(acl)} | set(filter(names_topic, before))


def apply_acls(target: Cluster, plan: AclsPlan, deadline: Deadline) -> None:
    """Restrictions come first, and the first failure is raised, so that no user gains a right that the source
    denies. The last ALLOW of a resource is deleted only after its successors exist."""
    writer = ControlWriter(target, plan.mirror)
    writer.write(plan.records, deadline)
    _change(target, "add", [acl for acl in plan.to_add if is_deny(acl)], deadline)
    allows = [acl for acl in plan.to_delete if not is_deny(acl)]
    covered = {_pattern(acl) for acl in (*plan.present.difference(allows), *filter(is_deny, plan.to_add))}
    _change(target, "delete", [acl for acl in allows if _pattern(acl) in covered], deadline)
    _change(target, "add", [acl for acl in plan.to_add if not is_deny(acl)], deadline)
    _change(target, "delete", [acl for acl in allows if _pattern(acl) not in covered], deadline)
    _change(target, "delete", [acl for acl in plan.to_delete if is_deny(acl)], deadline)
    patience, backoff = deadline.at_most(min(_PROPAGATION_S, deadline.left_s / 2)), Backoff(0.01)
    while plan.to_add or plan.to_delete:
        present = read_acls(target, "target", deadline)
        if present.issuperset(plan.to_add) and present.isdisjoint(plan.to_delete):
            break
        if patience.expired:
            problem = "the mirror changed ACLs on the target cluster, but the target does not list the changes yet"
            raise OperationFailed(problem, "the mirror retries copying the ACLs automatically")
        backoff.pause(patience)
    writer.write(_entries(_MADE, plan.to_delete, None), deadline)


def _pattern(acl: AccessControlEntry) -> tuple[int, str, int]:
    return acl.resource_type, acl.resource_name, acl.pattern_type


def held_back_acls(target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> list[AccessControlEntry]:
    """The ACLs to add at failover, DENYs first, as last read from the source. Needs no source."""
    if not definition.copies_acls:
        return []
    listed = _stored(read_control(target, definition.name, deadline), _AT_FAILOVER)
    return deny_first(listed - read_acls(target, "target", deadline)) if listed else []


def read_acls(cluster: Cluster, side: str, deadline: Deadline) -> set[AccessControlEntry]:
    acls = describe_acls(cluster, f"cannot read the ACLs of the {side} cluster", deadline)
    if not isinstance(acls, LogctlError):
        return set(acls)
    acls.hint = f"grant the mirror's user the Describe permission on the {side} cluster"
    if acls.kafka_name == "SECURITY_DISABLED":
        acls.hint = (
            f"the {side} cluster has no authorizer; set authorizer.class.name there, or run the mirror without --acls"
        )
    raise acls


def _groups(source: Cluster, definition: MirrorDefinition, deadline: Deadline) -> list[str]:
    if "*" in definition.groups and not definition.excluded_groups:
        return []  # every pattern stays a pattern
    return _list_groups(source, "source", deadline)


def _list_groups(cluster: Cluster, side: str, deadline: Deadline) -> list[str]:
    """An incomplete list would delete ACLs, so a broker that does not answer is an error."""
    gathered = list_broker_groups(cluster, cluster.brokers, deadline)
    for error in gathered.missing.values():
        raise error
    for listed in gathered.answers.values():
        if listed.error_code:
            raise refusal(f"cannot list the {side} cluster's groups to copy their ACLs", listed.error_code)
    return [group.name for listed in gathered.answers.values() for group in listed.groups]


def _change(target: Cluster, verb: str, acls: Iterable[AccessControlEntry], deadline: Deadline) -> None:
    """Add or delete the ACLs. Raises the first refusal."""
    send = create_acls if verb == "add" else delete_acls
    subjects = dict.fromkeys(acls, f"cannot {verb} ACLs on the target cluster")
    for error in filter(None, send(target, subjects, deadline, retry=False)):
        if error.kafka_name == "CLUSTER_AUTHORIZATION_FAILED":
            error.hint = "grant the mirror's user the Alter permission on the target cluster"
        raise error


def _stored(control: MirrorControl, prefix: str) -> set[AccessControlEntry]:
    with reading(control.name, "acl"):
        return {AccessControlEntry(*json.loads(key)) for key in control.with_prefix(prefix)}


def _entries(prefix: str, acls: Iterable[AccessControlEntry], value: bytes | None) -> list[ControlEntry]:
    return [(prefix + json.dumps(acl, separators=(",", ":")), value) for acl in acls]
