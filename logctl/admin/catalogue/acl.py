"""List, explain, grant and revoke ACLs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final

from logctl.admin.acls.listing import EXPLAINED, LISTED, ListedAcl, acl_item, explained_item
from logctl.admin.catalogue.access_facts import ACCESS_FACT, ACL_LISTING_FACT
from logctl.admin.catalogue.read_registry import RowsFact, arguments_of, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.common.advice import Command
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.acls.rules import Filter
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Names = tuple[str, ...]
Allowed = Annotated[Names, Argument("Principal that the ACLs allow.", "User:NAME", also=("--allow-principal",))]
Denied = Annotated[Names, Argument("Principal that the ACLs deny.", "User:NAME")]
AllowedHosts = Annotated[
    Names,
    Argument("Client IP address or range that the ACLs allow. Default: any host.", "ADDRESS", also=("--allow-host",)),
]
DeniedHosts = Annotated[Names, Argument("Client IP address or range that the ACLs deny. Default: any host.", "ADDRESS")]
Operations = Annotated[
    Names, Argument("Operation that the ACLs cover: read, write, describe, ... or all.", "OPERATION")
]
Topics = Annotated[Names, Argument("Topic that the ACLs apply to; '*' is the wildcard.", "TOPIC")]
Groups = Annotated[Names, Argument("Group that the ACLs apply to.", "GROUP")]
OnCluster = Annotated[bool, Argument("Select the cluster as the resource of the ACLs.")]
TransactionalIds = Annotated[Names, Argument("Transactional id that the ACLs apply to.", "ID")]
Tokens = Annotated[Names, Argument("Delegation token that the ACLs apply to.", "TOKEN")]
Users = Annotated[Names, Argument("User whose delegation tokens the ACLs apply to.", "USER")]
Pattern = Annotated[
    str | None,
    Argument(
        "Match resource names exactly (literal, the default) or by prefix.",
        "literal|prefixed",
        also=("--resource-pattern-type",),
    ),
]
Remove = Annotated[bool, Argument("Revoke the ACLs instead of granting them.")]
PATTERN_FILTER: Final = Argument(
    "Select ACLs by pattern type; 'match' selects the literal, prefixed and '*' ACLs that apply to the named resource.",
    "any|literal|prefixed|match",
    aliases=("--resource-pattern-type",),
)

_ACCESS: Final = ("principal", "deny_principal", "host", "operation", "permission")
_RESOURCES: Final = ("topic", "group", "cluster", "transactional_id", "delegation_token", "user_principal")


# -- reads -------------------------------------------------------------------------------------------------------------


@read(
    LISTED,
    example="--topic orders --pattern match",
    shares=arguments_of("acl", "revoke", *_ACCESS, *_RESOURCES),
    fact=[RowsFact("acls", ListedAcl), ACCESS_FACT, ACL_LISTING_FACT],
)
def list_(session: Session, *, pattern: Annotated[str, PATTERN_FILTER] = "any", **wanted: Any) -> View:
    """List the ACLs that match every option given.

    A table shows the prefix shop. as shop.*, and a note counts the wider ACLs that also apply.
    Replaces kafka-acls --list.
    """
    from logctl.admin.acls.acls import further_acls_note, list_rules, no_match, refuse_unlisted_numbers
    from logctl.admin.acls.rules import Filter

    chosen = acl_filter(wanted, pattern)
    refuse_unlisted_numbers(chosen.principals, session)
    every = list_rules(session.cluster, Filter(), session.deadline)
    rules = [rule for rule in every if chosen.matches(rule)]
    if further := further_acls_note(chosen, every):
        session.front_end.note(further)
    elif every and not rules:
        session.front_end.note(no_match(chosen, every))
    return LISTED.view([acl_item(rule) for rule in rules])


@read(
    EXPLAINED,
    example="--principal User:alice --operation read --topic orders",
    shares=arguments_of("acl", "revoke", "principal", "host", "operation", *_RESOURCES),
)
def explain_(session: Session, **wanted: Any) -> View:
    """Show whether a principal may perform an operation, which ACL decides, and how to change the result.

    Without --host, the result is 'unknown' if it depends on the client's address.
    """
    from logctl.admin.acls.access_settings import read_settings
    from logctl.admin.acls.acls import list_rules
    from logctl.admin.acls.arguments import operations_of, resources_of
    from logctl.admin.acls.explanations import cases_of, explain, with_doubt
    from logctl.admin.acls.rules import Filter
    from logctl.admin.acls.unmatchable import principal_warnings
    from logctl.client.admin.acls import needs_parsing, range_support
    from logctl.client.description import Trait, description_of

    resources = resources_of(**{name: wanted[name] for name in _RESOURCES})
    cases = cases_of(wanted["principal"], wanted["host"], operations_of(wanted["operation"]), resources)
    for sentence in principal_warnings(wanted["principal"]):
        session.front_end.warn(f"{wanted['principal'][0]} may be the name of no client: {sentence}")
    session.cluster.refresh(session.deadline)
    rules = list_rules(session.cluster, Filter(), session.deadline)
    settings = read_settings(session.cluster, session.deadline)
    if any(needs_parsing(rule.host) for rule in rules):
        settings = settings._replace(parses_hosts=range_support(session.cluster, session.deadline).matched)
    answers = [with_doubt(explain(rules, case, settings), settings.doubt) for case in cases]
    if description_of(session.cluster, session.deadline).fact(Trait.ACLS).obstacle:
        answers = [answer._replace(changes=()) for answer in answers]
    items = [explained_item(answer) for answer in answers]
    return EXPLAINED.view(items, cluster_id=session.cluster.cluster_id)


def acl_filter(wanted: Mapping[str, Any], pattern: str) -> Filter:
    """Which rules the arguments mean. Raises UsageError."""
    from logctl.admin.acls.arguments import filter_of, resources_of

    return filter_of(
        [*wanted["principal"], *wanted.get("deny_principal", ())],
        wanted.get("host", ()),
        wanted.get("operation", ()),
        resources_of(**{name: wanted[name] for name in _RESOURCES if name in wanted}),
        pattern,
        wanted.get("permission"),
    )


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="acl.grant",
    risk=Risk.DISRUPTIVE,
    example={"principal": ["User:alice"], "operation": ["read"], "topic": ["orders"]},
    restricted_by=("host", "deny_host"),
)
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
    """Add ACLs that allow or deny principals operations on resources.

    Replaces kafka-acls --add.
    """
    from logctl.admin.acls.arguments import grant_of, operations_of, principals_of, resources_of
    from logctl.admin.acls.rules import pattern_meant, rules_for

    principals = principals_of(principal, deny_principal, host, deny_host)
    resources = resources_of(topic, group, cluster, transactional_id, delegation_token, user_principal)
    if not resources:
        raise UsageError(
            "no resource was named for the ACL",
            "name the ACL's resource, for example with --topic, --group or --cluster",
        )
    spelt = pattern_meant(resources, pattern)
    if not operation:
        raise UsageError("no ACL operation was named", "name the ACL operation with --operation, such as read or all")
    return grant_of(rules_for(principals, resources, operations_of(operation), spelt))


@change(
    actions="acl.revoke",
    risk=Risk.DISRUPTIVE,
    example={"principal": ["User:alice"], "topic": ["orders"]},
    restricted_by=(("principal", "deny_principal"), ("host", "deny_host"), "operation", _RESOURCES, "permission"),
)
def revoke(
    *,
    principal: Annotated[
        Names, Argument("Principal that the ACLs apply to.", "User:NAME", also=("--allow-principal",))
    ] = (),
    deny_principal: Denied = (),
    host: Annotated[Names, Argument("Client address that the ACLs apply to.", "ADDRESS", also=("--allow-host",))] = (),
    deny_host: DeniedHosts = (),
    operation: Operations = (),
    topic: Topics = (),
    group: Groups = (),
    cluster: OnCluster = False,
    transactional_id: TransactionalIds = (),
    delegation_token: Tokens = (),
    user_principal: Users = (),
    pattern: Annotated[str, PATTERN_FILTER._replace(aliases=(), also=PATTERN_FILTER.aliases)] = "literal",
    permission: Annotated[str | None, Argument("Remove only ACLs with this permission type.", "allow|deny")] = None,
) -> Operation:
    """Remove the ACLs that match every option given.

    Unless --permission is given, --principal and --host select ALLOW ACLs only. The command previews the matching ACLs,
    and removes only those. If other ACLs keep the access, it refuses, and gives the command that ends the access.
    Replaces kafka-acls --remove.
    """
    from logctl.admin.acls.acls import Revoke
    from logctl.admin.acls.arguments import filter_of, resources_of

    allowing, denying = bool(principal or host), bool(deny_principal or deny_host)
    if allowing and denying:
        raise UsageError(
            "allow and deny ACLs cannot be revoked in one command",
            f"run {Command('acl revoke')} twice: once for the allow ACLs, once for the deny ACLs",
        )
    kind = permission or ("deny" if denying else "allow" if allowing else None)
    resources = resources_of(topic, group, cluster, transactional_id, delegation_token, user_principal)
    principals = [*principal, *deny_principal]
    if not (principals or resources):
        raise UsageError(
            "cannot revoke ACLs: neither a principal nor a resource was named",
            "select the ACLs to revoke with --principal, or with a resource option such as --topic",
        )
    spelt = pattern if resources or pattern != "literal" else "any"
    return Revoke(filter_of(principals, [*host, *deny_host], operation, resources, spelt, kind))


@change(
    actions="acl.grant acl.revoke",
    verb="preset producer",
    risk=Risk.DISRUPTIVE,
    example={"principal": ["User:alice"], "topic": ["orders"]},
    restricted_by=("host", "deny_host"),
)
def preset_producer(
    *,
    principal: Allowed = (),
    deny_principal: Denied = (),
    host: AllowedHosts = (),
    deny_host: DeniedHosts = (),
    topic: Topics = (),
    transactional_id: TransactionalIds = (),
    idempotent: Annotated[bool, Argument("Also grant IdempotentWrite, which brokers before 3.0 require.")] = False,
    pattern: Pattern = None,
    remove: Remove = False,
) -> Operation:
    """Grant a producer's ACLs: write, describe and create on topics, write and describe on transactional ids.

    Replaces kafka-acls --producer.
    """
    from logctl.admin.acls.arguments import preset_of, principals_of, resources_of
    from logctl.admin.acls.rules import pattern_meant, producer_rules

    principals = principals_of(principal, deny_principal, host, deny_host)
    if not topic:
        raise UsageError("no topic was named", "add --topic TOPIC")
    spelt = pattern_meant([] if remove else resources_of(topic, transactional_id=transactional_id), pattern)
    return preset_of(producer_rules(principals, topic, transactional_id, idempotent, spelt), remove)


@change(
    actions="acl.grant acl.revoke",
    verb="preset consumer",
    risk=Risk.DISRUPTIVE,
    example={"principal": ["User:bob"], "topic": ["orders"], "group": ["billing"]},
    restricted_by=("host", "deny_host"),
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
    """Grant a consumer's ACLs: read and describe on topics, and read on the group.

    Without --group, the consumer needs another ACL to join its group.
    Replaces kafka-acls --consumer.
    """
    from logctl.admin.acls.arguments import preset_of, principals_of, resources_of
    from logctl.admin.acls.rules import consumer_rules, pattern_meant

    principals = principals_of(principal, deny_principal, host, deny_host)
    if not topic:
        raise UsageError("no topic was named", "add --topic TOPIC")
    spelt = pattern_meant([] if remove else resources_of(topic, group), pattern)
    return preset_of(consumer_rules(principals, topic, group, spelt), remove)


@change(
    actions="acl.grant acl.revoke",
    verb="preset streams",
    risk=Risk.DISRUPTIVE,
    example={"application": "totals", "principal": ["User:shop"], "input_topic": ["orders"], "output_topic": ["sums"]},
    restricted_by=("host",),
)
def preset_streams(
    application: Annotated[
        str, Argument("The application.id of the Kafka Streams application.", "APPLICATION", also=("--application-id",))
    ],
    *,
    principal: Allowed = (),
    host: AllowedHosts = (),
    input_topic: Annotated[Names, Argument("Topic that the application reads.", "TOPIC")] = (),
    output_topic: Annotated[Names, Argument("Topic that the application writes.", "TOPIC")] = (),
    exactly_once: Annotated[bool, Argument("Also grant the transactional ids that exactly_once_v2 needs.")] = False,
    pattern: Pattern = None,
    remove: Remove = False,
) -> Operation:
    """Grant a Kafka Streams application's ACLs: on its input, output and internal topics, and on its group.

    The ACLs serve the classic and the streams group protocol. The application may create, read, write and delete every
    topic whose name begins with 'APPLICATION-'. --pattern applies to the input and output topics.
    """
    from logctl.admin.acls.arguments import preset_of, principals_of, resources_of
    from logctl.admin.acls.rules import pattern_meant, rules_for, streams_rules

    principals = principals_of(principal, (), host, ())
    if not input_topic:
        raise UsageError("no input topic was named", "add --input-topic TOPIC")
    spelt = pattern_meant([] if remove else resources_of([*input_topic, *output_topic]), pattern)
    rules = rules_for(principals, resources_of(input_topic), ("read",), spelt)
    rules += rules_for(principals, resources_of(output_topic), ("write",), spelt)
    return preset_of(rules + streams_rules(principals, application, exactly_once), remove)


@change(
    actions="acl.grant acl.revoke",
    verb="preset team",
    risk=Risk.DISRUPTIVE,
    example={"principal": ["User:alice", "User:ci"]},
    restricted_by=("host",),
)
def preset_team(
    *,
    principal: Allowed = (),
    host: AllowedHosts = (),
    read_only: Annotated[bool, Argument("Grant only the ACLs for reading, as an exporter needs them.")] = False,
    remove: Remove = False,
) -> Operation:
    """Grant an operator's ACLs for the shared journal of `logctl audit share`.

    The principal may read and write the journal, read the rules but not change them, and join the groups that mark
    running changes and playbooks. The changes themselves need their own ACLs.
    """
    from logctl.admin.acls.arguments import preset_of, principals_of
    from logctl.admin.team.rights import team_acls

    return preset_of(team_acls(principals_of(principal, (), host, ()), read_only=read_only), remove)


@change(actions="acl.grant", risk=Risk.DISRUPTIVE, example={"file": "acls.yaml"})
def import_(
    file: Annotated[str, Argument("A YAML or JSON file with an `acls` list; '-' reads stdin.", "FILE")],
) -> Unresolved:
    """Add the ACLs from a file written by `logctl acl export` or `logctl acl list -o yaml`. No ACL is removed."""
    from logctl.admin.state.imports import ImportAclFile

    return ImportAclFile(file)
