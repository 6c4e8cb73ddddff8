"""Warns of the users who can read a topic's records only because a restore gives the topic another name."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.rules import Filter, Rule, entry_of
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.connection.link import NotOffered
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.model.acl_safeguards import denies_without_acl
from logctl.wire.access_control import EVERY_NAME, EVERYONE, AccessControlEntry, AclOperation, AclResource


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
    if not (readers := new_readers(acls, old_name, new_name, may_be_open=may_be_open)):
        return []
    message = f"these users may read topic {new_name}, but not topic {old_name}: {join_names(readers, 20)}"
    advice = (
        f"to keep the records from them, first restrict {new_name} with {Command('acl grant')}, or choose another name"
    )
    if AclIndex(acls).covers(AclResource.TOPIC, new_name):
        return [warning("restore-grants-read", message, advice, topic=new_name, principals=readers)]
    message = f"with allow.everyone.if.no.acl.found, {message}"
    return [warning("restore-may-grant-read", message, advice, topic=new_name, principals=readers)]


def new_readers(acls: Collection[AccessControlEntry], old_name: str, new_name: str, *, may_be_open: bool) -> list[str]:
    """Return the principals that may read only the new name, from at least one host."""
    index, topic = AclIndex(acls, allow_without_acl=may_be_open), AclResource.TOPIC
    hosts = {EVERYONE: {EVERY_NAME}}
    for acl in acls:
        hosts.setdefault(acl.principal, set()).add(acl.host)
    readers = {
        principal
        for principal in hosts
        for host in hosts[principal] | hosts[EVERYONE]
        if index.decide(principal, host, AclOperation.READ, topic, new_name).allowed
        if not index.decide(principal, host, AclOperation.READ, topic, old_name).allowed
    }
    return sorted(readers)
