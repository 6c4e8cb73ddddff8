"""Changes of ACLs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved

Names = tuple[str, ...]
Allowed = Annotated[Names, Argument("The principal that is allowed.", "User:NAME", also=("--allow-principal",))]
Denied = Annotated[Names, Argument("The principal that is denied.", "User:NAME")]
AllowedHosts = Annotated[
    Names, Argument("Allow from this IP address or range; anywhere by default.", "ADDRESS", also=("--allow-host",))
]
DeniedHosts = Annotated[Names, Argument("Deny from this IP address or range; anywhere by default.", "ADDRESS")]
Operations = Annotated[Names, Argument("read, write, describe, ... or all.", "OPERATION")]
Topics = Annotated[Names, Argument("On this topic; '*' for every one.", "TOPIC")]
Groups = Annotated[Names, Argument("On this group.", "GROUP")]
OnCluster = Annotated[bool, Argument("On the cluster itself.")]
TransactionalIds = Annotated[Names, Argument("On this transactional id.", "ID")]
Tokens = Annotated[Names, Argument("On this delegation token.", "TOKEN")]
Users = Annotated[Names, Argument("On the tokens of this user.", "USER")]
Pattern = Annotated[
    str | None,
    Argument(
        "The name is whole (literal, the default), or a beginning.",
        "literal|prefixed",
        also=("--resource-pattern-type",),
    ),
]
Remove = Annotated[bool, Argument("Revoke what the preset grants.")]


@change(risk=Risk.DISRUPTIVE, example={"principal": ["User:alice"], "operation": ["read"], "topic": ["orders"]})
def grant(
    *,
    principal: Allowed = (),
    deny_principal: Denied = (),
    host: AllowedHosts = (),
    deny_host: DeniedHosts = (),
    operation: Operations = (),
    topic: Topics = (),
    group: Groups = (),
    cluster: OnCluster = False,
    transactional_id: TransactionalIds = (),
    delegation_token: Tokens = (),
    user_principal: Users = (),
    pattern: Pattern = None,
) -> Operation:
    """Add ACLs: allow (or deny) principals operations on resources.

    Replaces kafka-acls --add.
    """
    from logctl.admin.access.acl_arguments import operations_of, principals_of, resources_of
    from logctl.admin.access.acl_rules import pattern_meant, rules_for
    from logctl.admin.access.acls import Grant

    principals = principals_of(principal, deny_principal, host, deny_host)
    resources = resources_of(topic, group, cluster, transactional_id, delegation_token, user_principal)
    if not resources:
        raise UsageError("no resource was named", "--topic TOPIC, --group GROUP, --cluster, ...")
    spelt = pattern_meant(resources, pattern)
    if not operation:
        raise UsageError("no operation was named", "--operation read, write, describe, ...; or all")
    return Grant(tuple(rules_for(principals, resources, operations_of(operation), spelt)))


@change(risk=Risk.DISRUPTIVE, example={"principal": ["User:alice"], "topic": ["orders"]})
def revoke(
    *,
    principal: Allowed = (),
    deny_principal: Denied = (),
    host: AllowedHosts = (),
    deny_host: DeniedHosts = (),
    operation: Operations = (),
    topic: Topics = (),
    group: Groups = (),
    cluster: OnCluster = False,
    transactional_id: TransactionalIds = (),
    delegation_token: Tokens = (),
    user_principal: Users = (),
    pattern: Annotated[
        str,
        Argument(
            "Which patterns: any of exactly this name, or with match all that affect the name.",
            "any|literal|prefixed|match",
            also=("--resource-pattern-type",),
        ),
    ] = "literal",
    permission: Annotated[str | None, Argument("Only those that allow, or deny.", "allow|deny")] = None,
) -> Operation:
    """Remove the ACLs that match every option given; --dry-run shows which. Only those that were shown are removed.

    Replaces kafka-acls --remove.
    """
    from logctl.admin.access.acl_arguments import filter_of, resources_of
    from logctl.admin.access.acls import Revoke

    allowing, denying = bool(principal or host), bool(deny_principal or deny_host)
    if allowing and denying:
        raise UsageError("remove allowing and denying ACLs one after the other", "two commands")
    kind = permission or ("deny" if denying else "allow" if allowing else None)
    resources = resources_of(topic, group, cluster, transactional_id, delegation_token, user_principal)
    principals = [*principal, *deny_principal]
    if not (principals or resources):
        raise UsageError("neither a principal nor a resource was named", "see `logctl acl revoke --help`")
    spelt = pattern if resources or pattern != "literal" else "any"
    return Revoke(filter_of(principals, [*host, *deny_host], operation, resources, spelt, kind))


@change(verb="preset producer", risk=Risk.DISRUPTIVE, example={"principal": ["User:alice"], "topic": ["orders"]})
def preset_producer(
    *,
    principal: Allowed = (),
    deny_principal: Denied = (),
    host: AllowedHosts = (),
    deny_host: DeniedHosts = (),
    topic: Topics = (),
    transactional_id: TransactionalIds = (),
    idempotent: Annotated[bool, Argument("Also idempotent writing, which brokers before 3.0 ask for.")] = False,
    pattern: Pattern = None,
    remove: Remove = False,
) -> Operation:
    """Grant what a producer needs: write, describe and create on topics, write and describe on transactional ids.

    Replaces kafka-acls --producer.
    """
    from logctl.admin.access.acl_arguments import preset_of, principals_of, resources_of
    from logctl.admin.access.acl_rules import pattern_meant, producer_rules

    principals = principals_of(principal, deny_principal, host, deny_host)
    if not topic:
        raise UsageError("no topic was named", "--topic TOPIC")
    spelt = pattern_meant([] if remove else resources_of(topic, transactional_id=transactional_id), pattern)
    return preset_of(producer_rules(principals, topic, transactional_id, idempotent, spelt), remove)


@change(
    verb="preset consumer",
    risk=Risk.DISRUPTIVE,
    example={"principal": ["User:bob"], "topic": ["orders"], "group": ["billing"]},
)
def preset_consumer(
    *,
    principal: Allowed = (),
    deny_principal: Denied = (),
    host: AllowedHosts = (),
    deny_host: DeniedHosts = (),
    topic: Topics = (),
    group: Groups = (),
    pattern: Pattern = None,
    remove: Remove = False,
) -> Operation:
    """Grant what a member of a consumer group needs: read and describe on topics, read on the group.

    Replaces kafka-acls --consumer.
    """
    from logctl.admin.access.acl_arguments import preset_of, principals_of, resources_of
    from logctl.admin.access.acl_rules import consumer_rules, pattern_meant

    principals = principals_of(principal, deny_principal, host, deny_host)
    for what, names in (("topic", topic), ("group", group)):
        if not names:
            raise UsageError(f"no {what} was named", f"--{what} {what.upper()}")
    spelt = pattern_meant([] if remove else resources_of(topic, group), pattern)
    return preset_of(consumer_rules(principals, topic, group, spelt), remove)


@change(risk=Risk.DISRUPTIVE, example={"file": "acls.yaml"})
def import_(
    file: Annotated[str, Argument("YAML or JSON with a list `acls`; '-' reads stdin.", "FILE")],
) -> Unresolved:
    """Add the ACLs of a file, as `acl export` or `acl list -o yaml` writes it. Nothing is removed."""
    from logctl.admin.state.imports import ImportAclFile

    return ImportAclFile(file)
