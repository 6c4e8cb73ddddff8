"""Finds the topics that a client can no longer use, because a revocation for another topic also takes its group or its
transactional id."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from logctl.admin.acls.access_changes import AclTransition
from logctl.admin.acls.explanations import acl_command
from logctl.admin.acls.rules import ANYONE, Rule
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.listings.wording import join_names

_SHARED_RIGHTS: Final = (
    ("group", "read", "a consumer in a group"),
    ("transactional-id", "write", "a transactional producer"),
)
"""The type of resource, the operation that a client needs on it and on its topics, and the kind of client."""


def stranded_topics(transition: AclTransition) -> Iterator[Consequence]:
    """Yield a warning for each principal that loses a topic and its last group or transactional id, but keeps other
    topics."""
    for kind, operation, client in _SHARED_RIGHTS:
        lost = _allowing(transition.removed, kind, operation)
        principals = lost.keys() & _allowing(transition.removed, "topic", operation).keys()
        if not principals:
            continue
        kept, topics = (_allowing(transition.after, name, operation) for name in (kind, "topic"))
        for principal in sorted(principals & topics.keys()):
            if principal in kept or ANYONE in kept:
                continue
            needed = lost[principal][0]
            names = list(dict.fromkeys(rule.resource for rule in topics[principal]))
            message = (
                f"{principal} keeps {operation} on {join_names(names)}, but loses {needed.resource}, "
                f"so {client} stops there too"
            )
            advice = f"to keep that client running, leave out --{kind}, or run: {acl_command('grant', needed)}"
            yield warning("topics-stranded", message, advice, principal=principal, resources=names)


def _allowing(rules: Iterable[Rule], kind: str, operation: str) -> dict[str, list[Rule]]:
    """Return the ACLs that allow the operation on a type of resource, by principal."""
    found = defaultdict(list)
    for rule in rules:
        if (rule.resource_type, rule.permission) == (kind, "allow") and rule.operation in (operation, "all"):
            found[rule.principal].append(rule)
    return found
