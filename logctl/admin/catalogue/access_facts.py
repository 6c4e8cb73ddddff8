"""The playbook fact `access`: what decides about logins and rights, besides passwords and ACLs."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.catalogue.read_registry import SessionFact
from logctl.common.errors import AccessDenied, LogctlError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


class AccessFacts(TypedDict):
    principal: Annotated[str | None, "the operator; null after a login with a certificate, a ticket or a token"]
    has_acls: Annotated[bool, "whether the brokers have an authorizer"]
    has_tokens: Annotated[bool, "whether delegation tokens are enabled, and the operator's login can list them"]
    super_users: Annotated[list[str] | None, "null: the brokers hide super.users"]
    allow_everyone: Annotated[bool | None, "allow.everyone.if.no.acl.found; null: the brokers hide the setting"]
    mechanisms: Annotated[list[str] | None, "the enabled SASL mechanisms; null: the brokers hide the setting"]


def _access_facts(session: Session) -> AccessFacts:
    from logctl.admin.acls.access_settings import enabled_mechanisms, read_settings
    from logctl.admin.acls.acls import list_rules
    from logctl.admin.acls.rules import Filter
    from logctl.client.admin.tokens import list_tokens

    cluster, deadline = session.cluster, session.deadline
    settings = read_settings(cluster, deadline)
    no_tokens = ("DELEGATION_TOKEN_AUTH_DISABLED", "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED")
    return {
        "principal": "User:ANONYMOUS" if cluster.client.is_anonymous else cluster.client.principal,
        "has_acls": _is_enabled(lambda: list_rules(cluster, Filter(), deadline), "SECURITY_DISABLED"),
        "has_tokens": _is_enabled(lambda: list_tokens(cluster, deadline), *no_tokens),
        "super_users": None if settings.super_users is None or settings.doubt else sorted(settings.super_users),
        "allow_everyone": settings.allow_without_acl,
        "mechanisms": enabled_mechanisms(cluster, deadline),
    }


def _is_enabled(request: Callable[[], object], *disabled: str) -> bool:
    """Return whether the cluster serves the request. `disabled`: Kafka's errors that mean no; others are raised."""
    from logctl.client.connection.link import NotOffered

    try:
        request()
    except LogctlError as error:
        if isinstance(error, NotOffered) or error.kafka_name in disabled:
            return False
        raise
    return True


ACCESS_FACT = SessionFact("access", AccessFacts, _access_facts)


class AclListingFacts(TypedDict):
    is_possible: Annotated[bool, "whether the brokers have an authorizer, and the operator may list the ACLs"]
    is_denied: Annotated[bool, "whether the operator lacks the right to list ACLs, so that `access` and `acls` fail"]


def _acl_listing_facts(session: Session) -> AclListingFacts:
    from logctl.admin.acls.acls import list_rules
    from logctl.admin.acls.rules import Filter

    try:
        has_acls = _is_enabled(lambda: list_rules(session.cluster, Filter(), session.deadline), "SECURITY_DISABLED")
    except AccessDenied:
        return {"is_possible": False, "is_denied": True}
    return {"is_possible": has_acls, "is_denied": False}


ACL_LISTING_FACT = SessionFact("acl_listing", AclListingFacts, _acl_listing_facts)
