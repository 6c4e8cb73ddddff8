"""The rights that the members of a team need, and which of them a user lacks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from logctl.admin.acls.rules import PrincipalsAndHosts, Rule, rules_for
from logctl.admin.contexts.context_listing import TestedJournal
from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.journal.team_topics import JOURNAL_TOPIC, LEASE_PREFIX, RULES_TOPIC, STATE_TOPIC, TEAM_TOPICS
from logctl.client.admin.cluster import denied_topics, topic_operations
from logctl.client.admin.groups import group_operations, may_describe
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError
from logctl.security.acl import AclOperation

_OF_MEMBERS: Final = {JOURNAL_TOPIC: ("read", "write"), STATE_TOPIC: ("read", "write"), RULES_TOPIC: ("read",)}
_GROUPS: Final = (f"{LEASE_PREFIX}*", PLAYBOOK_LOCK_GROUP)


def team_acls(who: PrincipalsAndHosts, *, read_only: bool) -> list[Rule]:
    """Return the ACLs of an operator, or of a user who only watches. Neither may change the rules."""
    acls = rules_for(who, [("group", LEASE_PREFIX)], ("describe" if read_only else "read",), "prefixed")
    for topic, operations in _OF_MEMBERS.items():
        acls += rules_for(who, [("topic", topic)], ("read",) if read_only else operations)
    return acls if read_only else acls + rules_for(who, [("group", PLAYBOOK_LOCK_GROUP)], ("read",))


def is_team_acl(rule: Rule) -> bool:
    """Return whether the ACL is on the team's own topics or groups. A prefix such as '_' also covers other topics."""
    name = rule.resource_name
    if rule.resource_type == "group":
        return name in (LEASE_PREFIX, PLAYBOOK_LOCK_GROUP)
    is_own_prefix = rule.pattern_type == "prefixed" and name in ("_logctl", "_logctl_")
    return rule.resource_type == "topic" and (name in TEAM_TOPICS or is_own_prefix)


def missing_topic_rights(cluster: Cluster, needed: Mapping[str, Sequence[str]], deadline: Deadline) -> list[str]:
    """Return the needed operations that the cluster reports as not allowed, as in 'read on topic orders'."""
    granted = topic_operations(cluster, needed, deadline)
    return [
        f"{operation} on topic {topic}"
        for topic, operations in needed.items()
        for operation in operations
        if granted.get(topic, -1) >= 0 and not granted[topic] & 1 << AclOperation[operation.upper()]
    ]


def tested_journal(cluster: Cluster, deadline: Deadline) -> TestedJournal:
    """Return whether the cluster's journal is shared, and what keeps this user from taking part."""
    try:
        is_hidden = bool(denied_topics(cluster, TEAM_TOPICS, deadline) - {RULES_TOPIC})
        if not (is_hidden or is_shared(cluster)):
            return {"shared": False, "missing_rights": [], "reason": "each machine has only its own changes"}
        missing = missing_topic_rights(cluster, _OF_MEMBERS, deadline) + _missing_group_rights(cluster, deadline)
    except LogctlError as error:
        return {"shared": None, "missing_rights": [], "reason": error.message}
    lack = "may not describe the journal's topics" if is_hidden else f"lacks {', '.join(missing)}"
    reason = f"this user {lack}; {Command('acl preset team')} grants the rights" if missing else ""
    return {"shared": None if is_hidden else True, "missing_rights": missing, "reason": reason}


def _missing_group_rights(cluster: Cluster, deadline: Deadline) -> list[str]:
    described = may_describe(cluster, {broker: list(_GROUPS) for broker in cluster.brokers}, deadline)

    def may_join(group: str) -> bool:
        granted = group_operations(cluster, group, deadline)
        return bool(granted & 1 << AclOperation.READ) if granted else described.get(group, True)

    return [f"read on group {group}" for group in _GROUPS if not may_join(group)]
