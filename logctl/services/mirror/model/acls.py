"""Copies ACLs. acl_rules.py and acl_safeguards.py decide which ACLs the target gets.

The control topic lists the ACLs that the mirror has made (`acl/made/ENTRY`, written before the ACL is created), and
only these are ever deleted. `acl/failover/ENTRY` lists the ACLs that must exist after a failover, and
`acl/narrowed/ENTRY` the source's patterns that became literals, or were left out, because of a topic on the target.
`acl/deferred/ENTRY` lists the patterns that are narrowed only until the failover.

A *substitute* is an ALLOW that the mirror has derived from a pattern or from ALL. In the first two lists, its
`replaced_by` has the ACLs that make it needless. That field is empty for other ACLs, and absent up to release 0.4.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

from logctl.client.admin.acls import create_acls, delete_acls, describe_acls
from logctl.client.admin.groups import list_broker_groups
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.client.routing import Cluster, refusal
from logctl.client.service_records import customary_format
from logctl.client.service_topics import recognise_topics
from logctl.common.errors import Declined, LogctlError, OperationFailed
from logctl.common.stored_fields import StoredFields
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.model.acl_rules import (
    deny_first,
    is_deny,
    is_transactional,
    name_scope,
    renamed,
    translate_acls,
    wider_allows,
)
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
from logctl.services.mirror.model.names import mirror_maker_topics, mirror_of_topic, state_topics
from logctl.services.mirror.model.selection import is_never_copied
from logctl.services.mirror.model.service_selection import holds_schemas
from logctl.services.mirror.model.topic_plan import TopicsPlan
from logctl.wire.access_control import EVERY_NAME, AccessControlEntry, AclResource, PatternType

_ACL: Final = StoredFields(
    AccessControlEntry, "resource_type resource_name pattern_type principal host operation permission_type"
)
_MADE: Final = "acl/made/"
_AT_FAILOVER: Final = "acl/failover/"
_NARROWED: Final = "acl/narrowed/"
_DEFERRED: Final = "acl/deferred/"
_WITHOUT_ACLS: Final = "or add --no-acls, with which the copies can be more open than their originals"
_PROPAGATION_S: Final = 10.0

_Replacements = dict[AccessControlEntry, list[AccessControlEntry]]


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
    originals, present = _originals(source, topics, deadline), read_acls(target, "target", deadline)
    if as_last_narrowed:
        own_topics = set(narrowed_acls(control).values())
        target_only = own_topics.union(_stored_with_topic(control, _DEFERRED).values())
    else:
        target_only = _target_only(target, topics, deadline)
        own_topics = _own_topics(source, target, topics, target_only, deadline)
    groups = _groups(source, definition, deadline)
    effective, own = effective_acls(source, originals, deadline), present - originals
    running, final = (
        translate_acls(definition, effective, topics.partitions.keys(), groups, spared, topics.skipped, own)
        for spared in (target_only, own_topics)
    )
    deferred = {acl: topic for acl, topic in running.narrowed.items() if acl not in final.narrowed}
    exact = {renamed(definition, acl, name_scope(acl)) for acl in effective}
    # The reading parts of a deferred ALL are not added, because ALL itself is.
    later = {acl for acl in final.now - running.now if is_deny(acl) or acl in exact}
    wanted = final._replace(now=running.now, held_back=final.held_back | later)
    wanted, problems = for_target(target, wanted, deadline)
    made, listed = _stored(control, _MADE), _stored(control, _AT_FAILOVER)
    outlived = topics.outlived_copies()
    needless = wider_allows(wanted.now - exact - present, exact & present)  # as in a failback
    now = _unchanged_for(outlived, wanted.now.difference(needless), made)
    if not denies_without_acl(target, deadline):
        closed = _closed_copies(source, target, topics, originals, made & present, deadline)
        now |= missing_placeholders(closed, now | (present - made))
    wanted = wanted._replace(now=now, held_back=_unchanged_for(outlived, wanted.held_back, listed - now))
    # A held-back ALLOW must not be added without the DENYs, even if adding those has failed so far.
    at_failover = wanted.held_back | {acl for acl in wanted.now if is_deny(acl) and not is_placeholder(acl)}
    to_add = deny_first(wanted.now - present)
    replacements = wider_allows((now | at_failover) - exact, exact | at_failover)
    records = [
        *_list_entries(control, _AT_FAILOVER, at_failover, replacements),
        *_entries(_AT_FAILOVER, reversed(deny_first(listed - at_failover)), None),
        *_list_entries(control, _MADE, (made & now).union(to_add), replacements),
        *_entries(_MADE, made - wanted.now - present, None),
        *_topic_entries(control, _NARROWED, wanted.narrowed),
        *_topic_entries(control, _DEFERRED, deferred),
    ]
    to_delete = deny_first(made & present - wanted.now)
    held_back = deny_first(wanted.held_back - present)
    changed = {*to_add, *to_delete, *(at_failover ^ listed), *exact.intersection(substitute_acls(control))}
    outdated = _awaited(changed, control)
    others = wanted.other_resources
    return AclsPlan(
        definition.name, to_add, to_delete, held_back, others, records, outdated, present, problems, wanted.narrowed
    )


def _awaited(changed: Iterable[AccessControlEntry], control: MirrorControl) -> list[AccessControlEntry]:
    """Return the changed ACLs that a failover waits for. Placeholders depend on settings that the mirror's user and the
    user of a failover may not both be able to read."""
    skips_ids = copies_as_0_4(control.instances.values(), now_ms())
    return deny_first(acl for acl in changed if not is_placeholder(acl) and not (skips_ids and is_transactional(acl)))


def _originals(source: Cluster, topics: TopicsPlan, deadline: Deadline) -> set[AccessControlEntry]:
    """Return the source's ACLs without those that an active mirror has copied from the target."""
    copies = (_stored(mirror.control, _MADE) for mirror in topics.opposite if mirror.failed_over_ms is None)
    return read_acls(source, "source", deadline).difference(*copies)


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


def _own_topics(
    source: Cluster, target: Cluster, topics: TopicsPlan, target_only: set[str], deadline: Deadline
) -> set[str]:
    """Return the topics that no pattern may open even after the failover. A pattern also covers the source's internal
    topics, and its registry's topic of the same name. Other mirrors may go on, so their state counts."""
    names = {name for name in target_only if not is_never_copied(name) or mirror_of_topic(name)}
    names.difference_update(state_topics(topics.definition.name))
    on_both = names.intersection(topics.skipped)
    if topics.definition.copies_schemas and (unselected := list(filter(customary_format, names - on_both))):
        on_both.update(topic.name for topic in source.refresh(deadline, unselected).topics if topic.partitions)
    return names - {name for name, topic in recognise_topics(target, on_both, deadline).items() if holds_schemas(topic)}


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
    return _stored_with_topic(control, _NARROWED)


def substitute_acls(control: MirrorControl) -> _Replacements:
    """Return the substitutes that the mirror has made or holds back, each with the ACLs that replace it."""
    stored = _stored_replacements(control, _MADE) | _stored_replacements(control, _AT_FAILOVER)
    return {acl: wider for acl, wider in stored.items() if wider}


def possible_substitutes(control: MirrorControl) -> list[AccessControlEntry]:
    """Return the ALLOWs that an earlier release has made, and that a held-back ACL includes."""
    unknown = _stored(control, _MADE) - _stored_replacements(control, _MADE).keys()
    return sorted(wider_allows(unknown, failover_acls(control)))


def _stored_with_topic(control: MirrorControl, prefix: str) -> dict[AccessControlEntry, str]:
    with reading(control.name, "acl"):
        stored = control.with_prefix(prefix).items()
        return {_ACL.read(json.loads(key)): decode(value)["topic"] for key, value in stored}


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
    return failover_changes(target, definition, deadline)[0]


def failover_changes(
    target: Cluster, definition: MirrorDefinition, deadline: Deadline
) -> tuple[list[AccessControlEntry], list[AccessControlEntry]]:
    """Return the ACLs to add at the failover, and the substitutes to delete afterwards."""
    if not definition.copies_acls:
        return [], []
    control = read_control(target, definition.name, deadline)
    listed, substitutes = failover_acls(control), substitute_acls(control)
    present = read_acls(target, "target", deadline) if listed or substitutes else set()
    final = present | listed
    replaced = {acl for acl, wider in substitutes.items() if not final.isdisjoint(wider)}
    return deny_first(listed - present - replaced), sorted(replaced & present & _stored(control, _MADE))


def needs_acls(source: Cluster, target: Cluster, deadline: Deadline) -> bool:
    """Return whether a mirror has ACLs to follow. Raises AccessDenied if a cluster hides its ACLs, and Declined if the
    source restricts its topics and the target cannot."""

    def acls_of(cluster: Cluster, side: str) -> set[AccessControlEntry] | None:
        try:
            return read_acls(cluster, side, deadline)
        except LogctlError as error:
            if isinstance(error, NotOffered) or error.kafka_name == "SECURITY_DISABLED":
                return None
            raise

    if (originals := acls_of(source, "source")) is None:
        return False
    if acls_of(target, "target") is not None:
        return True
    if originals or denies_without_acl(source, deadline):
        raise Declined(
            "ACLs restrict the source cluster's topics, but the target cluster has no authorizer, so every client "
            "could read and write the copies",
            f"set authorizer.class.name on the target; {_WITHOUT_ACLS}",
        )
    return False


def read_acls(cluster: Cluster, side: str, deadline: Deadline) -> set[AccessControlEntry]:
    acls = describe_acls(cluster, f"cannot read the ACLs of the {side} cluster", deadline)
    if not isinstance(acls, LogctlError):
        return set(acls)
    acls.hint = f"grant the mirror's user the Describe permission on the {side} cluster; {_WITHOUT_ACLS}"
    if acls.kafka_name == "SECURITY_DISABLED":
        acls.hint = f"the {side} cluster has no authorizer: set authorizer.class.name there; {_WITHOUT_ACLS}"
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
        return {_ACL.read(json.loads(key)) for key in control.with_prefix(prefix)}


def _stored_replacements(control: MirrorControl, prefix: str) -> _Replacements:
    with reading(control.name, "acl"):
        return {
            _ACL.read(json.loads(key)): [_ACL.read(fields) for fields in wider]
            for key, value in control.with_prefix(prefix).items()
            if (wider := decode(value).get("replaced_by")) is not None
        }


def _list_entries(
    control: MirrorControl, prefix: str, acls: Iterable[AccessControlEntry], replacements: _Replacements
) -> list[ControlEntry]:
    """Return the records that add the ACLs to a list, or update their replacements."""
    stored, entries = _stored_replacements(control, prefix), []
    for acl in deny_first(acls):
        if (wider := replacements.get(acl, [])) != stored.get(acl):
            entries += _entries(prefix, [acl], encode({"replaced_by": [_ACL.values(other) for other in wider]}))
    return entries


def _topic_entries(control: MirrorControl, prefix: str, wanted: Mapping[AccessControlEntry, str]) -> list[ControlEntry]:
    """Return the records that replace a list of narrowed ACLs."""
    stored = _stored_with_topic(control, prefix)
    entries = _entries(prefix, stored.keys() - wanted.keys(), None)
    for acl, topic in wanted.items() - stored.items():
        entries += _entries(prefix, [acl], encode({"topic": topic}))
    return entries


def _entries(prefix: str, acls: Iterable[AccessControlEntry], value: bytes | None) -> list[ControlEntry]:
    return [(prefix + json.dumps(_ACL.values(acl), separators=(",", ":")), value) for acl in acls]
