"""Compares the ACLs of a mirror's source with the target's, for the account."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from itertools import chain
from typing import Final

from logctl.admin.acls.rules import rule_of
from logctl.client.admin.acls import describe_acls
from logctl.client.admin.groups import group_operations
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError
from logctl.services.mirror.admin.hidden_topics import hidden_topics, without_hidden_patterns
from logctl.services.mirror.model.account import AccountClass, AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_rules import group_rule, topic_rule, with_items, with_pattern_warnings
from logctl.services.mirror.model.acl_rules import (
    COPIED_RESOURCES,
    NameScope,
    is_deny,
    is_transactional,
    name_scope,
    translate_acls,
)
from logctl.services.mirror.model.acls import failover_acls, narrowed_acls, plan_acls, read_acls
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.topic_plan import TopicsPlan
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.wire.access_control import EVERY_NAME, AccessControlEntry, AclOperation, AclResource
from logctl.wire.addresses import java_spelling

_HIDDEN_GROUPS: Final = "without Describe on the cluster, the source lists only the groups that the user may describe"
_OTHER_IDS: Final = (
    "the mirror copies rights on transactional ids only for principals that may write to a mirrored topic, and not "
    "where they may cover the target's own ids"
)
_PROBED_GROUP: Final = "logctl-probe"


def with_acls(
    account: SourceAccount,
    source: Cluster,
    target: Cluster,
    definition: MirrorDefinition,
    control: MirrorControl,
    deadline: Deadline,
    plan: TopicsPlan | None,
) -> SourceAccount:
    """Add the source's ACLs and the topics that they hide to the account. With the `plan` of a dry run, the ACLs
    that the mirror would add at once count as copied."""
    acls = describe_acls(source, "cannot list the ACLs", deadline)
    if isinstance(acls, LogctlError):
        if acls.kafka_name == "SECURITY_DISABLED":  # a cluster without an authorizer has no ACLs
            return account
        may_hide = isinstance(acls, AccessDenied) and not _describes_every_group(source, deadline)
        hidden = {AccountKind.GROUP: _HIDDEN_GROUPS} if may_hide else {}
        return account._replace(unlisted={**hidden, **account.unlisted, AccountKind.ACL: acls.message}, may_deny=True)
    known = {*stored_topics(control), *(item.name for item in account.items if item.kind is AccountKind.TOPIC)}
    lists_all = AccountKind.TOPIC not in account.unlisted
    if account.pattern_warnings:
        visible = without_hidden_patterns(source, definition, acls, deadline, lists_all=lists_all)
        account = with_pattern_warnings(account, visible)
    account = with_items(account, hidden_topics(source, definition, acls, known, deadline, lists_all=lists_all))
    if not acls:
        return account
    groups = [item.name for item in account.items if item.kind is AccountKind.GROUP]
    narrowed: Collection[AccessControlEntry] = narrowed_acls(control)
    held_back = set() if COMPLETE_KEY in control.records else failover_acls(control)
    try:
        if plan is not None and definition.copies_acls:
            changes = plan_acls(source, target, plan, control, deadline)
            present = changes.present.difference(changes.to_delete).union(changes.to_add)
            held_back, narrowed = set(changes.held_back), changes.narrowed
        else:
            present = read_acls(target, "target", deadline)
    except Cancelled:
        raise
    except LogctlError as error:
        if definition.copies_acls:
            return account.with_unlisted(AccountKind.ACL, error.message)
        present = set()
    copyable = [acl for acl in acls if not (is_transactional(acl) and acl in narrowed)]
    translated = translate_acls(definition, copyable, account.mirrored_topics(), groups)
    wanted = translated.now | translated.held_back
    return with_items(account, acl_items(definition, account, acls, wanted, present, held_back))


def _describes_every_group(source: Cluster, deadline: Deadline) -> bool:
    """Whether an ACL for group * allows Describe. Every right at once may also come from
    allow.everyone.if.no.acl.found, which does not hold for the groups that have ACLs."""
    operations = group_operations(source, _PROBED_GROUP, deadline.at_most(deadline.left_s / 4))
    return bool(operations >> AclOperation.DESCRIBE & 1 and not operations >> AclOperation.DELETE & 1)


def acl_items(
    definition: MirrorDefinition,
    account: SourceAccount,
    acls: Iterable[AccessControlEntry],
    wanted: Collection[AccessControlEntry],
    present: Collection[AccessControlEntry],
    held_back: Collection[AccessControlEntry] = (),
) -> Iterator[AccountItem]:
    """Yield an item for each of the source's `acls`. `account` has the topics and groups. `wanted`: the translations of
    the `acls`. The target has the `present` ACLs, and gets the `held_back` ACLs at the failover."""
    wanted_copies, present_copies = _AclCopies(definition, wanted), _AclCopies(definition, present)
    final_copies = _AclCopies(definition, [*present, *held_back])
    items = {item.key: item for item in account.items}
    for acl in acls:
        item = AccountItem(AccountKind.ACL, str(rule_of(acl)))
        if present_copies.has(acl):
            yield item._replace(is_selected=definition.copies_acls and wanted_copies.has_part(acl))
        elif not definition.copies_acls:
            yield item._replace(reason=AccountReason.NOT_REQUESTED, is_selected=False)
        elif acl.resource_type not in COPIED_RESOURCES:
            yield item._replace(reason=AccountReason.NOT_SUPPORTED, is_selected=False)
        elif final_copies.has(acl):
            yield item._replace(reason=AccountReason.AT_FAILOVER)
        elif is_transactional(acl) and not wanted_copies.has(acl):
            yield item._replace(reason=AccountReason.NOT_SUPPORTED, detail=_OTHER_IDS, is_selected=False)
        elif wanted_copies.has_part(acl):
            yield item._replace(reason=AccountReason.NARROWED if final_copies.has_part(acl) else AccountReason.NOT_YET)
        else:
            is_topic = acl.resource_type == AclResource.TOPIC
            resource = items.get((AccountKind.TOPIC if is_topic else AccountKind.GROUP, acl.resource_name))
            rule = (topic_rule if is_topic else group_rule)(definition, acl.resource_name)
            is_left = resource is not None and resource.account_class is AccountClass.LEFT_BEHIND
            if rule is None or is_left:
                yield item._replace(reason=AccountReason.TOPICS_LEFT_BEHIND)
            else:
                yield item._replace(reason=AccountReason.RULE, detail=rule, is_selected=False)


class _AclCopies:
    """ACLs with the target's names, searched by the source's ACLs."""

    def __init__(self, definition: MirrorDefinition, acls: Iterable[AccessControlEntry]) -> None:
        self._definition = definition
        self._scopes: dict[AccessControlEntry, set[NameScope]] = {}
        for acl in acls:
            self._scopes.setdefault(_without_name(acl), set()).add(name_scope(acl))

    def has(self, acl: AccessControlEntry) -> bool:
        """Whether there is an ACL for exactly the names of `acl`."""
        return any(self._on_target(acl) in scopes for scopes in self._alike(acl))

    def has_part(self, acl: AccessControlEntry) -> bool:
        """Whether there is an ACL for some of the names of `acl`."""
        scope = self._on_target(acl)
        return self.has(acl) or (scope.is_prefix and any(map(scope.contains, chain(*self._alike(acl)))))

    def _on_target(self, acl: AccessControlEntry) -> NameScope:
        scope = name_scope(acl)
        is_topic = acl.resource_type == AclResource.TOPIC
        return scope._replace(name=self._definition.target_topic(scope.name)) if is_topic else scope

    def _alike(self, acl: AccessControlEntry) -> Iterator[set[NameScope]]:
        """Yield the names for which the same right exists. A DENY for a range may be copied for every host."""
        for host in (acl.host, java_spelling(acl.host), EVERY_NAME) if is_deny(acl) else (acl.host,):
            yield self._scopes.get(_without_name(acl._replace(host=host)), set())


def _without_name(acl: AccessControlEntry) -> AccessControlEntry:
    return acl._replace(resource_name="", pattern_type=0)
