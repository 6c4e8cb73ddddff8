"""Keeps a restored topic from being more open than its original: under another name, and in another cluster."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from logctl.admin.acls.acls import granting, list_rules
from logctl.admin.acls.rules import Filter, Rule, entry_of, rule_of
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names, with_noun
from logctl.client.connection.link import NotOffered
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.security.acl_index import AclIndex
from logctl.services.backup.model.points import PointIndex
from logctl.services.mirror.model.acl_rules import NameScope, TranslatedAcls, is_deny, name_scope
from logctl.services.mirror.model.acl_safeguards import (
    denies_without_acl,
    for_target,
    gaining_users,
    missing_placeholders,
    opened_by_patterns,
    opening_sentence,
)
from logctl.wire.access_control import AccessControlEntry, AclOperation, AclResource, PatternType

_MORE_OPEN: Final = "copy-more-open"


def reader_warnings(session: Session, old_name: str, new_name: str, restored: Iterable[Rule]) -> list[Consequence]:
    """Return at most one warning. `restored`: the ACLs that the same plan adds."""
    try:
        acls = set(map(entry_of, (*list_rules(session.cluster, Filter(), session.deadline), *restored)))
        may_be_open = bool(acls) and not denies_without_acl(session.cluster, session.deadline)
    except Cancelled:
        raise
    except LogctlError as error:
        if isinstance(error, NotOffered) or error.kafka_name == "SECURITY_DISABLED":
            return []
        message = f"cannot check whether more users may read topic {new_name} than topic {old_name}: {error.message}"
        return [warning("unknown", message, topic=new_name)]
    index = AclIndex(acls, allow_without_acl=may_be_open)
    if not (readers := gaining_users(acls, (index, old_name), (index, new_name), [AclOperation.READ])):
        return []
    message = f"these users may read topic {new_name}, but not topic {old_name}: {join_names(readers, 20)}"
    advice = (
        f"to keep the records from them, first restrict {new_name} with {Command('acl grant')}, or choose another name"
    )
    if not AclIndex(acls).covers(AclResource.TOPIC, new_name):
        message = f"with allow.everyone.if.no.acl.found, {message}"
    return [warning("restore-grants-read", message, advice, topic=new_name, principals=readers)]


def restrictions_plan(session: Session, saved: PointIndex, names: Mapping[str, str], restored: Iterable[Rule]) -> Plan:
    """Plan the ACLs that restrict the topics as in their original cluster, and find the access that stays wider.
    `names`: of each restored topic, by its saved name. `restored`: the ACLs that the same plan adds."""
    acls = {entry_of(Rule(**acl)) for acl in saved["acls"]}
    closes_all = saved.get("denies_without_acl", False)
    originals = AclIndex(acls, allow_without_acl=not closes_all)
    closed = {old: name for old, name in names.items() if closes_all or originals.covers(AclResource.TOPIC, old)}
    if not closed:
        return Plan("")
    cluster, deadline = session.cluster, session.deadline
    try:
        present = set(map(entry_of, (*list_rules(cluster, Filter(), deadline), *restored)))
    except AccessDenied as error:
        return _too_open(
            closed, f"you may not read this cluster's ACLs, and so cannot add restrictions: {error.message}"
        )
    except LogctlError as error:
        if not (isinstance(error, NotOffered) or error.kafka_name == "SECURITY_DISABLED"):
            raise
        return _too_open(closed, "this cluster has no ACLs, so every client may read and write all topics")
    denials = _denials(acls, present, closed)
    added = for_target(cluster, TranslatedAcls(denials, set(), 0, {}), deadline)[0].now - present
    if not denies_without_acl(cluster, deadline):
        added |= missing_placeholders(((AclResource.TOPIC, name) for name in closed.values()), present | added)
    plan = Plan("")
    if added:
        step = granting([rule_of(acl) for acl in sorted(added)])
        step = step._replace(sentence=f"restrict the topics as they were saved: {step.sentence}")
        changes = tuple(Change(resource, None, {"permission": "deny"}) for resource in step.about)
        plan = Plan("", changes, (step,), wants=SnapshotRequest(resources=step.about)).allowing("others-locked-out")
    if opened := opened_by_patterns(originals, present | added, closed):
        advice = f"first deny that with {Command('acl grant --deny-principal USER')}"
        return plan.with_consequences([warning(_MORE_OPEN, opening_sentence(opened), advice, topics=sorted(opened))])
    return plan


def _denials(
    saved: Collection[AccessControlEntry], present: Collection[AccessControlEntry], names: Mapping[str, str]
) -> set[AccessControlEntry]:
    """Return a literal DENY for each saved DENY of a topic that the present ACLs lack for the topic's new name."""

    def literal_denials(acls: Iterable[AccessControlEntry], renamed: Mapping[str, str]) -> set[AccessControlEntry]:
        return {
            acl._replace(resource_name=name, pattern_type=int(PatternType.LITERAL))
            for acl in acls
            if is_deny(acl) and acl.resource_type == AclResource.TOPIC
            for old, name in renamed.items()
            if name_scope(acl).contains(NameScope(old, False))
        }

    return literal_denials(saved, names) - literal_denials(present, {name: name for name in names.values()})


def _too_open(names: Mapping[str, str], reason: str) -> Plan:
    topics = sorted(names.values())
    message = f"ACLs restricted {with_noun('topic', topics, 10)} in the saved cluster, but {reason}"
    return Plan("", consequences=(warning(_MORE_OPEN, message, topics=topics),))
