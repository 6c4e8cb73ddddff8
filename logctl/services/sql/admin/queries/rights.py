"""The rights that a continuous query needs: its author must have them, and the SQL service's principal is granted them.

The service runs every query with one login, and any client with Write on the definitions topic can write a definition
without this check. The service's ACLs are therefore the limit of what an author can reach. They are granted only in the
plan of an administrator, never because a definition exists, and they end with the last query that needs them.

With allow.everyone.if.no.acl.found=true, the first ACL of a resource locks all others out, and the removal of its last
ACL lets everyone in. Neither is done unless that setting is known to be false.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.acls import acls
from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, AuthorizerSettings, read_settings
from logctl.admin.acls.acls import RulesArguments, revocation_effects
from logctl.admin.acls.explanations import AccessCase, explain
from logctl.admin.acls.rules import ANYWHERE, Filter, Rule, lacks_operation, rule_from
from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import ExplainedOutcomes, Outcomes
from logctl.admin.changes.operation import Change, Plan, Undo
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.client.admin.cluster import cluster_operations, topic_operations
from logctl.client.admin.users import list_users
from logctl.client.deadline import Deadline
from logctl.client.names import legal
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, OperationFailed
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.service_rights import (
    SERVICE_PRINCIPAL,
    SERVICE_USER,
    definition_writers,
    open_condition,
    open_definitions_warnings,
)
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition, SqlDefinitions
from logctl.services.sql.model.status import CHANGELOG_OPERATIONS, CHANGELOG_PREFIX, STATUS_TOPIC, changelog_grant

_NOTHING: Final = Plan("")


class RevokeUnusedArguments(RulesArguments):
    queries: list[str]  # those that no longer need the rules


class ClusterAccess(NamedTuple):
    """All ACLs of a cluster, and what counts besides them."""

    rules: Sequence[Rule]
    settings: AuthorizerSettings

    def rules_on(self, rule: Rule) -> list[Rule]:
        """The ACLs of any principal that apply to the rule's resource."""
        on_resource = Filter(resources=((rule.resource_type, rule.resource_name),), pattern_type="match")
        return [other for other in self.rules if on_resource.matches(other)]


def service_rule(operation: str, resource_type: str, name: str, pattern_type: str = "literal") -> Rule:
    return Rule(SERVICE_PRINCIPAL, ANYWHERE, resource_type, name, pattern_type, operation, "allow")


def service_rules(queries: Iterable[QueryDefinition]) -> list[Rule]:
    """The ACLs for the queries that the service runs. After a takeover, the service reads which results are written.
    A definition that a client wrote directly may name the topic '*', or a changelog, or write to an internal topic,
    which no statement can: these get no ACL."""
    rights: list[tuple[str, str]] = []
    for query in (query for query in queries if query.engine == "logctl"):
        rights += (("read", topic) for topic in query.input_topics)
        if not ((sink := query.sink.topic).startswith("__") or sink in (DEFINITIONS_TOPIC, STATUS_TOPIC)):
            rights += ("write", sink), ("read", sink)
    return [
        service_rule(operation, "topic", topic)
        for operation, topic in dict.fromkeys(rights)
        if legal(topic) and not topic.startswith(CHANGELOG_PREFIX)
    ]


def refuse_author_without_rights(cluster: Cluster, queries: Collection[QueryDefinition], deadline: Deadline) -> None:
    """Raises AccessDenied unless this login may read the queries' inputs and write their results. A cluster that does
    not report authorized operations refuses nothing here. Raises Declined for a query that uses a changelog."""
    if not (rights := dict.fromkeys(right for query in queries for right in query.topic_rights)):
        return
    if reserved := [topic for _, topic in rights if topic.startswith(CHANGELOG_PREFIX)]:
        message = f"no continuous query may use topic {reserved[0]}, whose name is reserved for the state of a query"
        raise Declined(message, "name another topic")
    allowed = topic_operations(cluster, sorted({topic for _, topic in rights}), deadline)
    if lacking := [
        (operation, topic) for operation, topic in rights if lacks_operation(allowed.get(topic, -1), operation)
    ]:
        named = ", ".join(f"{operation.title()} on topic {topic}" for operation, topic in lacking)
        raise AccessDenied(
            f"the author of a continuous query needs the rights that the query uses, and this login lacks {named}",
            f"ask an administrator to grant these rights with {Command('acl grant')}, or to define the query",
        )


# -- granting ----------------------------------------------------------------------------------------------------------


def grant_plan(
    cluster: Cluster, queries: Collection[QueryDefinition], deadline: Deadline, new: Collection[QueryDefinition] = ()
) -> Plan:
    """Grants the service what it lacks for these queries. For an author who may not grant, the plan only warns. It also
    warns of result topics that are more open than their inputs. `new`: the queries that have written nothing yet."""
    plan = _service_grant(cluster, queries, deadline)
    with suppress(AccessDenied, OperationFailed):  # the ACLs are hidden from this login, or the cluster has none
        if queries and (rules := acls.list_rules(cluster, Filter(), deadline)):
            access = ClusterAccess(rules, read_settings(cluster, deadline))
            has_service = _knows_service(cluster, rules, deadline)
            warnings = open_result_warnings(queries, access, has_service=has_service, new=new)
            warnings += _changelog_warnings(queries, access, has_service=has_service)
            return plan.with_consequences(warnings)
    return plan


def open_result_warnings(
    queries: Iterable[QueryDefinition],
    access: ClusterAccess,
    *,
    has_service: bool,
    new: Collection[QueryDefinition] = (),
) -> list[Consequence]:
    """Return a warning for each query that copies records which not everyone may read to a topic without any ACL.
    It is a harm if the query is `new`, and the brokers show that such a topic is open."""
    if access.settings.allow_without_acl is False:
        return []
    warnings, exposing = [], set[str]()
    for query in queries:
        write = service_rule("write", "topic", query.sink.topic)
        closed = [topic for topic in query.input_topics if topic in exposing or _is_closed(topic, access)]
        if not closed or access.rules_on(write):
            continue
        exposing.add(query.sink.topic)
        is_service = has_service and query.engine == "logctl"
        write = write if is_service else write._replace(principal="User:NAME")
        command = _commands([write, write._replace(operation="read")])  # other queries may read the result
        message = (
            f"the result topic {query.sink.topic} has no ACL: {open_condition(access.settings.allow_without_acl)}, "
            f"everyone can read there what the query takes from topic {join_names(closed)}"
        )
        advice = f"to close the result topic, run {command}{'' if is_service else ' for the login that runs the query'}"
        if access.settings.allow_without_acl and query in new:
            warnings.append(warning("sql-exposes-records", message, advice, topic=query.sink.topic, inputs=closed))
        else:
            warnings.append(warning("sql-topic-open", message, advice, topic=query.sink.topic, inputs=closed))
    return warnings


def _changelog_warnings(
    queries: Iterable[QueryDefinition], access: ClusterAccess, *, has_service: bool
) -> list[Consequence]:
    """A warning if a query's changelog and outbox topic are open to everyone or closed to the service."""
    command = str(changelog_grant(SERVICE_PRINCIPAL if has_service else "User:NAME"))
    command += "" if has_service else " for the login of the SQL service"
    for query in queries:
        if query.engine != "logctl":
            continue
        needed = [service_rule(operation, "topic", query.changelog_topic) for operation in CHANGELOG_OPERATIONS]
        if not access.rules_on(needed[0]) and access.settings.allow_without_acl is not False:
            if closed := [topic for topic in query.input_topics if _is_closed(topic, access)]:
                message = (
                    f"the topics {CHANGELOG_PREFIX}* have no ACL: {open_condition(access.settings.allow_without_acl)}, "
                    f"everyone can read there what the query keeps of topic {join_names(closed)}; "
                    f"to close them, run {command}"
                )
                return [warning("sql-topic-open", message)]
        elif has_service and missing_rules(needed, access) != ([], []):
            message = (
                f"the SQL service lacks rights on the topics {CHANGELOG_PREFIX}*, so the query's results get "
                f"transaction markers, and its state may not survive a takeover; an administrator runs {command}"
            )
            return [warning("sql-rights-missing", message)]
    return []


def _is_closed(topic: str, access: ClusterAccess) -> bool:
    """Whether the topic has ACLs, and these do not let everyone read."""
    everyone = AccessCase("User:*", "", "read", "topic", topic)
    has_rules = bool(access.rules_on(service_rule("read", "topic", topic)))
    return has_rules and not explain(access.rules, everyone, access.settings).allowed


def _service_grant(cluster: Cluster, queries: Collection[QueryDefinition], deadline: Deadline) -> Plan:
    if not (needed := service_rules(queries)):
        return _NOTHING
    try:
        access = _managed_access(cluster, deadline)
    except AccessDenied:
        message = (
            f"this login cannot check or grant the rights of the SQL service, which needs {_text(needed)}; without "
            f"them the query waits, and {Command('sql query describe')} shows the command for an administrator"
        )
        return Plan("", consequences=(warning("sql-rights-missing", message),))
    if access is None:
        return _NOTHING
    missing, warnings = missing_rules(needed, access)
    if missing and not _may_alter_acls(cluster, deadline):
        message = f"the query waits until an administrator grants the SQL service its rights: {_commands(missing)}"
        return Plan("", consequences=(*warnings, warning("sql-rights-missing", message)))
    plan = granting(missing, access, warnings)
    arguments: RevokeUnusedArguments = {
        "rules": [rule._asdict() for rule in missing],
        "queries": [query.id for query in queries],
    }
    undo = Undo(revoke_unused.name, _revocation(missing), arguments)
    return plan._replace(steps=tuple(step._replace(undo=undo) for step in plan.steps))


def missing_rules(needed: Iterable[Rule], access: ClusterAccess) -> tuple[list[Rule], list[Consequence]]:
    """The rules that are to be granted, and a warning for each right that a grant cannot safely give."""
    missing, warnings = [], []
    for rule in needed:
        case = AccessCase(rule.principal, "", rule.operation, rule.resource_type, rule.resource_name)
        answer = explain(access.rules, case, access.settings)
        if answer.allowed:
            continue
        if denials := [f"'{other}'" for other in answer.rules if other.permission == "deny"]:
            message = f"the SQL service needs {_text([rule])}, which the ACL {join_names(denials)} denies"
            warnings.append(warning("sql-rights-missing", message))
        if access.settings.allow_without_acl is None and not access.rules_on(rule):
            message = (
                f"the SQL service is not granted {_text([rule])}: the brokers do not show {ALLOW_WITHOUT_ACL}, and if "
                f"it is true, a first ACL locks all others out; if it is false, run {_commands([rule])}"
            )
            warnings.append(warning("sql-rights-missing", message))
        elif rule not in access.rules:
            missing.append(rule)
    return missing, warnings


def granting(rules: Sequence[Rule], access: ClusterAccess, warnings: Sequence[Consequence]) -> Plan:
    """The plan that adds these missing rules of the service."""
    if not rules:
        return Plan("", consequences=tuple(warnings))
    step = acls.granting(rules)
    step = step._replace(sentence=f"grant the SQL service ({SERVICE_PRINCIPAL}) {_text(rules)}")
    if writers := definition_writers(access.rules):
        message = f"{join_names(writers)} may write definitions, and so can use the SQL service's new rights"
        warnings = [*warnings, warning("sql-rights-shared", message)]
    open_topics = open_definitions_warnings([*access.rules, *rules], access.settings.allow_without_acl)
    warnings = [*warnings, *(warning("sql-topic-open", text) for text in open_topics)]
    changes = tuple(Change(resource, None, {"permission": "allow"}) for resource in step.about)
    return Plan("", changes, (step,), consequences=tuple(warnings), wants=SnapshotRequest(resources=step.about))


def _managed_access(cluster: Cluster, deadline: Deadline) -> ClusterAccess | None:
    """None for a cluster without ACLs, or without the service's principal. Raises AccessDenied."""
    try:
        rules = acls.list_rules(cluster, Filter(), deadline)
    except OperationFailed:
        return None
    return ClusterAccess(rules, read_settings(cluster, deadline)) if _knows_service(cluster, rules, deadline) else None


def _knows_service(cluster: Cluster, rules: Iterable[Rule], deadline: Deadline) -> bool:
    """Whether the service's principal has an ACL, or is a SCRAM user. Raises AccessDenied."""
    if any(rule.principal == SERVICE_PRINCIPAL for rule in rules):
        return True
    try:
        return bool(list_users(cluster, deadline, [SERVICE_USER]).users)
    except OperationFailed:
        return False


def _may_alter_acls(cluster: Cluster, deadline: Deadline) -> bool:

    try:
        return not lacks_operation(cluster_operations(cluster, deadline), "alter")
    except OperationFailed:  # before Apache Kafka 2.8; the step will show
        return True


# -- revoking ----------------------------------------------------------------------------------------------------------


def revoke_plan(cluster: Cluster, ended: Collection[str], definitions: SqlDefinitions, deadline: Deadline) -> Plan:
    """Removes the service's ACLs that only the queries with these ids need. `definitions`: before their end."""
    used = service_rules(definitions.queries[query_id] for query_id in ended if query_id in definitions.queries)
    if not (unused := [rule for rule in used if not _users_of(rule, definitions, ended)]):
        return _NOTHING
    staying = warning(
        "sql-rights-stay", f"this login cannot revoke rights of the SQL service: an ACL for {_text(unused)} stays"
    )
    try:
        access = _managed_access(cluster, deadline)
    except AccessDenied:
        return Plan("", consequences=(staying,))
    if access is None or not (unused := [rule for rule in unused if rule in access.rules]):
        return _NOTHING
    if not _may_alter_acls(cluster, deadline):
        return Plan("", consequences=(staying,))
    kept = {rule: reason for rule in unused if (reason := _opens_topic(rule, unused, access))}
    warnings = tuple(warning("sql-rights-stay", f"the ACL '{rule}' is kept: {reason}") for rule, reason in kept.items())
    if not (going := [rule for rule in unused if rule not in kept]):
        return Plan("", consequences=warnings)
    plan = acls.revoking(going)
    [step] = plan.steps
    arguments = RevokeUnusedArguments(rules=step.arguments["rules"], queries=[*ended])
    step = step._replace(action="definition.revoke", sentence=_revocation(going), arguments=arguments)
    return plan._replace(steps=(step,), consequences=warnings)


@action("definition.revoke", revocation_effects)
def revoke_unused(session: Session, arguments: RevokeUnusedArguments, dry: bool) -> Outcomes:
    """The action that removes ACLs of the service. Other queries may have come to need them since the plan."""
    cluster, deadline = session.cluster, session.deadline
    rules = [rule_from(fields) for fields in arguments["rules"]]
    if dry:
        return {}
    definitions = read_definitions(cluster, deadline)
    access = ClusterAccess(acls.list_rules(cluster, Filter(), deadline), read_settings(cluster, deadline))
    users = {rule: _users_of(rule, definitions, arguments["queries"]) for rule in rules}
    unused = [rule for rule in rules if not users[rule]]
    outcomes, going = ExplainedOutcomes(), []
    for rule in rules:
        reason = (
            f"it is needed by query {join_names(users[rule])}" if users[rule] else _opens_topic(rule, unused, access)
        )
        if reason:
            resource = Resource("acl", str(rule))
            outcomes[resource], outcomes.seen[resource] = None, {"permission": rule.permission}
            outcomes.sentences[resource] = f"kept the ACL '{rule}': {reason}"
        else:
            going.append(rule._asdict())
    outcomes.update(acls.revoke(session, {"rules": going}, False))
    return outcomes


def _users_of(rule: Rule, definitions: SqlDefinitions, ended: Collection[str]) -> list[str]:
    """The other queries that need the rule. A query that this version cannot read may need any rule."""
    users = [query.id for query in definitions.queries.values() if rule in service_rules([query])]
    users += definitions.unreadable_queries
    return [query_id for query_id in users if query_id not in ended]


def _opens_topic(rule: Rule, going: Collection[Rule], access: ClusterAccess) -> str:
    """Why the removal of these rules may open the rule's topic to everyone; empty if it cannot."""
    if access.settings.allow_without_acl is False or any(other not in going for other in access.rules_on(rule)):
        return ""
    return f"without any ACL, {rule.resource} is open to everyone if {ALLOW_WITHOUT_ACL}=true"


def _revocation(rules: Iterable[Rule]) -> str:
    return f"revoke from the SQL service ({SERVICE_PRINCIPAL}) {_text(rules)}, unless another query needs the right"


def _text(rules: Iterable[Rule]) -> str:
    """'Read on topic orders, Write on topic totals'."""
    return ", ".join(f"{rule.operation.title().replace('-', '')} on {rule.resource}" for rule in rules)


def _commands(rules: Iterable[Rule]) -> str:
    return ", ".join(str(_grant_command(rule)) for rule in rules)


def _grant_command(rule: Rule) -> Command:
    resource = [f"--{rule.resource_type}", rule.resource_name]
    resource += ["--pattern", "prefixed"] if rule.pattern_type == "prefixed" else []
    return Command(t"acl grant --principal {rule.principal} --operation {rule.operation} {resource}")
