"""Puts each ACL of a mirror's source into its class of the account."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Final

from logctl.admin.access.acl_rules import rule_of
from logctl.client.admin.acls import describe_acls
from logctl.client.admin.groups import group_operations
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.services.mirror.admin.hidden_topics import hidden_topics, without_hidden_patterns
from logctl.services.mirror.model.account import AccountClass, AccountItem, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.account_rules import group_rule, topic_rule, with_items, with_pattern_warnings
from logctl.services.mirror.model.acl_rules import is_deny, translate_acls
from logctl.services.mirror.model.acls import failover_acls, read_acls
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.wire.access_control import EVERY_NAME, AccessControlEntry, AclOperation, AclResource, PatternType
from logctl.wire.addresses import java_spelling

_HIDDEN_GROUPS: Final = "without Describe on the cluster, the source lists only the groups that the user may describe"
_PROBED_GROUP: Final = "logctl-probe"


def with_acls(
    account: SourceAccount,
    source: Cluster,
    target: Cluster | None,
    definition: MirrorDefinition,
    control: MirrorControl,
    deadline: Deadline,
) -> SourceAccount:
    """Add the source's ACLs and the topics that they hide to the account. Without a `target`, as in a dry run, every
    ACL that the mirror would copy counts as copied."""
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
    wanted: set[AccessControlEntry] = set()
    present = wanted
    if definition.copies_acls and acls:
        groups = [item.name for item in account.items if item.kind is AccountKind.GROUP]
        translated = translate_acls(definition, acls, account.mirrored_topics(), groups)
        present = wanted = translated.now | translated.held_back
        try:
            present = wanted if target is None else read_acls(target, "target", deadline) | failover_acls(control)
        except (AccessDenied, OperationFailed) as error:
            return account._replace(unlisted={**account.unlisted, AccountKind.ACL: error.message})
    return with_items(account, acl_items(definition, account, acls, wanted, present))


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
) -> Iterator[AccountItem]:
    """`account` has the topics and groups. `wanted`: the translations of the `acls`. `present`: the ACLs that the
    target has, or gets at the failover. A pattern counts as copied if it is copied for the mirrored names."""
    wanted_copies, present_copies = _AclCopies(definition, wanted), _AclCopies(definition, present)
    items = {item.key: item for item in account.items}
    for acl in acls:
        item = AccountItem(AccountKind.ACL, str(rule_of(acl)))
        if not definition.copies_acls:
            yield item._replace(reason=AccountReason.NOT_REQUESTED, is_selected=False)
        elif acl.resource_type not in (AclResource.TOPIC, AclResource.GROUP):
            yield item._replace(reason=AccountReason.NOT_SUPPORTED, is_selected=False)
        elif wanted_copies.has(acl):
            yield item if present_copies.has(acl) else item._replace(reason=AccountReason.NOT_YET)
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
        self._names: dict[AccessControlEntry, set[str]] = {}
        for acl in acls:
            self._names.setdefault(_without_name(acl), set()).add(acl.resource_name)

    def has(self, acl: AccessControlEntry) -> bool:
        """A DENY for a range of addresses may be copied as a DENY for every host."""
        prefix = self._definition.target_topic("") if acl.resource_type == AclResource.TOPIC else ""
        is_wildcard = acl.pattern_type == PatternType.LITERAL and acl.resource_name == EVERY_NAME
        name = prefix + ("" if is_wildcard else acl.resource_name)
        for host in (acl.host, java_spelling(acl.host), EVERY_NAME) if is_deny(acl) else (acl.host,):
            names = self._names.get(_without_name(acl._replace(host=host)), set())
            is_pattern = is_wildcard or acl.pattern_type == PatternType.PREFIXED
            if name in names or (is_pattern and any(other.startswith(name) for other in names)):
                return True
        return False


def _without_name(acl: AccessControlEntry) -> AccessControlEntry:
    return acl._replace(resource_name="", pattern_type=0)
