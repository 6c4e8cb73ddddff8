"""Reads the SCRAM mechanisms and the ACLs that a rehearsal copies from the real cluster."""

from __future__ import annotations

from contextlib import suppress

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, SUPER_USERS, enabled_mechanisms, read_settings
from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.rules import Filter, Rule
from logctl.admin.contexts.session import Session
from logctl.client.admin.users import MECHANISMS
from logctl.common.errors import LogctlError, UsageError


def copied_access(session: Session) -> tuple[dict[str, str], tuple[Rule, ...]]:
    """Return the settings and the ACLs of the copy. Its operator has no login, and is a super user. The copy has no
    authorizer if the real cluster lists no ACLs to this user."""
    enabled = enabled_mechanisms(session.cluster, session.deadline)
    scram = ",".join(name for name in MECHANISMS if enabled is None or name in enabled)
    settings = {"sasl.enabled.mechanisms": scram} if scram else {}
    try:
        rules = list_rules(session.cluster, Filter(), session.deadline)
    except LogctlError:
        return settings, ()
    real = read_settings(session.cluster, session.deadline)
    settings |= {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        SUPER_USERS: ";".join(sorted({"User:ANONYMOUS", *(real.super_users or ())})),
        ALLOW_WITHOUT_ACL: "true" if real.allow_without_acl else "false",
    }
    valid = []
    for rule in rules:
        with suppress(UsageError):  # a stored ACL without effect cannot be granted again
            rule.check()
            valid.append(rule)
    return settings, tuple(valid)
