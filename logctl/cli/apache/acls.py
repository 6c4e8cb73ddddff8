"""kafka-acls."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from itertools import groupby
from typing import Final, NamedTuple

from logctl.admin.acls.rules import (
    CLUSTER_NAME,
    OPERATIONS,
    PrincipalsAndHosts,
    Rule,
    pattern_meant,
    rules_for,
    word_from,
)
from logctl.admin.contexts.session import Session
from logctl.cli.apache.failures import ScriptFailure, java_class, log_failure, sentence
from logctl.cli.apache.options import GivenOptions, Misused
from logctl.cli.apache.session import carry_out, connected
from logctl.cli.shell.prompts import ask_line
from logctl.common.errors import LogctlError

PURPOSE = "This tool helps to manage acls on kafka."
OPTIONS = """
--add                             Add ACLs.
--allow-host <String>             Client address or range to allow; any host by default. May be repeated.
--allow-principal <String>        Principal to allow, such as User:alice.
--bootstrap-controller <String>   Not supported: name a broker with --bootstrap-server.
--bootstrap-server <String>       A broker, as HOST:PORT. Required.
--cluster                         Select the ACLs of the cluster resource.
--command-config <String>         File of client properties.
--consumer                        Select the ACLs that a consumer needs on --topic and --group.
--delegation-token <String>       Select the ACLs of this delegation token.
--deny-host <String>              Client address or range to deny; any host by default.
--deny-principal <String>         Principal to deny, such as User:bob.
--force                           With --remove: do not ask for confirmation.
--group <String>                  Select the ACLs of this group; * for all groups.
--help                            Show this help.
--idempotent                      With --producer: also select IdempotentWrite, which brokers before 3.0 require.
--list                            List all ACLs, or the ACLs of the named resource.
--operation <String>              Operation to allow or deny: Read, Write, Describe, ...; All by default.
--principal <String>              With --list: show only the ACLs of this principal.
--producer                        Select the ACLs that a producer needs on --topic and --transactional-id.
--remove                          Remove ACLs.
--resource-pattern-type <String>  Pattern type: literal (default), prefixed; for --list and --remove also any, match.
--topic <String>                  Select the ACLs of this topic; * for all topics.
--transactional-id <String>       Select the ACLs of this transactional id.
--user-principal <String>         Select the ACLs for creating and describing this user's delegation tokens.
--version                         Show the version.
"""
_ACTIONS: Final = ("list", "add", "remove")
_RESOURCES: Final = {
    "topic": "topic", "group": "group", "transactional-id": "transactional-id", "delegation-token": "delegation-token",
    "user-principal": "user",
}  # fmt: skip
"""Option -> the type of the resources that it names."""
_PRINCIPALS: Final = ("allow-principal", "deny-principal")
_ROLES: Final = {
    "producer": {"topic": ("write", "describe", "create"), "transactional-id": ("write", "describe")},
    "consumer": {"topic": ("read", "describe"), "group": ("read",)},
}


class _Target(NamedTuple):
    """A resource pattern of the command line, with the operations that are meant on it."""

    type: str
    name: str
    pattern: str
    operations: tuple[str, ...]


def run(given: GivenOptions) -> int:
    if len(given.one_of(_ACTIONS)) != 1:
        raise Misused("Command must include exactly one action: --list, --add, --remove. ")
    given.need("bootstrap-server")
    _check(given)
    with connected(given, "describeAcls") as session:
        if "list" in given:
            _list(session, given)
        elif "add" in given:
            _add(session, given)
        else:
            _remove(session, given)
    return 0


def failed(error: LogctlError) -> int:
    if isinstance(error, Misused):
        print(error.message, file=sys.stderr)
        return 1
    message = f"{java_class(error)}: {sentence(error)}" if error.kafka_name else sentence(error)
    print(f"Error while executing ACL command: {message}")
    log_failure(error, "org.apache.kafka.tools.AclCommand")
    return 1


def _check(given: GivenOptions) -> None:
    """Raises Misused."""
    presets = given.one_of(("producer", "consumer"))
    if presets and given.one_of(("operation", "deny-principal", "deny-host")):
        raise Misused(
            "Option --producer or --consumer cannot be used with --operation or --deny-principal or --deny-host"
        )
    if "producer" in given and "topic" not in given:
        raise Misused("With --producer you must specify a --topic")
    is_misplaced = "producer" not in given and given.one_of(("cluster", "transactional-id"))
    if "consumer" in given and (is_misplaced or not ("topic" in given and "group" in given)):
        raise Misused(
            "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option "
            "should be specified."
        )
    given.refuse("list", ("producer", "consumer", "allow-host", "deny-host", *_PRINCIPALS))
    given.only_with(("principal",), "list")
    given.only_with(("idempotent",), "producer")
    given.warn_without(("force",), "remove")
    given.warn_without(("operation",), "add", "remove")
    if "list" in given:
        return
    if "add" in given and not given.one_of(_PRINCIPALS):
        raise Misused("You must specify one of: --allow-principal, --deny-principal when trying to add ACLs.")
    given.only_with(("allow-host",), "allow-principal")
    given.only_with(("deny-host",), "deny-principal")
    given.only_with(("operation", "producer", "consumer"), *_PRINCIPALS)


def _targets(given: GivenOptions) -> list[_Target]:
    """Raises Misused where a change names no resource."""
    pattern = word_from("pattern type", given.text("resource-pattern-type") or "literal")
    named = [(kind, name.strip()) for option, kind in _RESOURCES.items() for name in given.texts(option)]
    if "cluster" in given and pattern == "literal":
        named.append(("cluster", CLUSTER_NAME))
    elif "cluster" in given:
        given.warnings.append(f"--cluster has no effect with --resource-pattern-type {pattern}")
    if not named and "list" not in given:
        raise Misused(
            "You must provide at least one resource: --topic <topic> or --cluster or --group <group> or "
            "--delegation-token <Delegation Token ID>"
        )
    targets = [_Target(kind, name, pattern, _operations(given, kind)) for kind, name in named]
    if "idempotent" in given:
        targets.append(_Target("cluster", CLUSTER_NAME, "literal", ("idempotent-write",)))
    used = [target for target in targets if target.operations]
    for kind in sorted({target.type for target in targets} - {target.type for target in used}):
        given.warnings.append(f"naming a {kind} resource has no effect with --{' --'.join(given.one_of(_ROLES))}")
    return used


def _operations(given: GivenOptions, resource_type: str) -> tuple[str, ...]:
    if roles := given.one_of(_ROLES):
        return tuple(operation for role in roles for operation in _ROLES[role].get(resource_type, ()))
    return tuple(word_from("operation", name) for name in given.texts("operation")) or ("all",)


def _rules(principals: PrincipalsAndHosts, target: _Target) -> list[Rule]:
    """Raises Misused for an operation that the resource does not have."""
    possible = ("all", *OPERATIONS[target.type])
    for operation in target.operations:
        if operation not in possible:
            choices = ", ".join(possible)
            raise Misused(f"{operation!r} is not an operation on a {target.type} resource: choose from {choices}")
    return rules_for(principals, [(target.type, target.name)], target.operations, target.pattern)


def _principals_and_hosts(given: GivenOptions) -> PrincipalsAndHosts:
    options = (*_PRINCIPALS, "allow-host", "deny-host")
    return PrincipalsAndHosts(*(tuple(name.strip() for name in given.texts(option)) for option in options))


# -- adding ------------------------------------------------------------------------------------------------------------


def _add(session: Session, given: GivenOptions) -> None:
    from logctl.admin.acls.acls import Grant, list_rules
    from logctl.admin.acls.arguments import filter_of, principals_of

    principals, targets = principals_of(*_principals_and_hosts(given)), _targets(given)
    pattern_meant([(target.type, target.name) for target in targets], given.text("resource-pattern-type"))
    rules = sorted(dict.fromkeys(rule for target in targets for rule in _rules(principals, target)), key=_pattern)
    present = set(list_rules(session.cluster, filter_of(), session.deadline))
    for resource, group in groupby(rules, _pattern):
        of_resource = list(group)
        for rule in of_resource:
            if rule in present:
                print(f"Acl (pattern={resource}, entry={_entry(rule)}) already exists.")
        fresh = [rule for rule in of_resource if rule not in present]
        if fresh:
            entries = "\n\t".join(map(_entry, fresh))
            print(f"Adding ACLs for resource `{resource}`: \n \t{entries}\n")
    carry_out(session, Grant(tuple(rules)), "logctl acl grant")


# -- listing and removing ----------------------------------------------------------------------------------------------


def _list(session: Session, given: GivenOptions) -> None:
    from logctl.admin.acls.acls import list_rules
    from logctl.admin.acls.arguments import filter_of

    resources = [(target.type, target.name) for target in _targets(given)]
    pattern = given.text("resource-pattern-type") or ("literal" if resources else "any")
    for principal in [name.strip() for name in given.texts("principal")] or [""]:
        wanted = filter_of([principal] if principal else [], (), (), resources, pattern)
        rules = list_rules(session.cluster, wanted, session.deadline)
        if principal:
            print(f"ACLs for principal `{principal}`")
        for resource, group in groupby(sorted(rules, key=_pattern), _pattern):
            entries = "\n\t".join(map(_entry, group))
            print(f"Current ACLs for resource `{resource}`:\n\t{entries}\n")


def _remove(session: Session, given: GivenOptions) -> None:
    """Without principals every ACL of the resources goes."""
    from logctl.admin.acls.acls import RevokeRules, list_rules
    from logctl.admin.acls.arguments import filter_of

    filters = []
    for target in _targets(given):
        resources = [(target.type, target.name)]
        filters += [
            filter_of([rule.principal], [rule.host], [rule.operation], resources, target.pattern, rule.permission)
            for rule in _rules(_principals_and_hosts(given), target)
        ] or [filter_of(resources=resources, pattern=target.pattern)]
    stored = list_rules(session.cluster, filter_of(), session.deadline)
    rules = [rule for rule in stored if any(wanted.matches(rule) for wanted in filters)]
    if "force" not in given and not _confirmed(rules):
        return
    if rules:
        carry_out(session, RevokeRules(tuple(rules)), "logctl acl revoke")


def _confirmed(rules: Sequence[Rule]) -> bool:
    """Raises ScriptFailure where no prompt is possible."""
    for resource, group in groupby(sorted(rules, key=_pattern), _pattern):
        entries = "\n\t".join(map(_entry, group))
        print(f"Are you sure you want to remove ACLs: \n \t{entries} \n from resource filter `{resource}`? (y/n)")
    if not sys.stdin.isatty():
        raise ScriptFailure("--remove needs confirmation, and there is no terminal: add --force")
    return ask_line("").lower() in ("y", "yes")


# -- as Java prints them -----------------------------------------------------------------------------------------------


def _pattern(rule: Rule) -> str:
    kind = rule.resource_type.upper().replace("-", "_")
    return f"ResourcePattern(resourceType={kind}, name={rule.resource_name}, patternType={rule.pattern_type.upper()})"


def _entry(rule: Rule) -> str:
    operation = rule.operation.upper().replace("-", "_")
    return (
        f"(principal={rule.principal}, host={rule.host}, operation={operation}, "
        f"permissionType={rule.permission.upper()})"
    )
