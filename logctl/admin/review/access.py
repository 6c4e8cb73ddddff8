"""The checks of listeners, ACLs and quotas. Pure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, lacks_logins, mechanisms_in
from logctl.admin.acls.explanations import acl_arguments
from logctl.admin.acls.name_mismatch import NameMismatch
from logctl.admin.acls.rules import ANYONE, Rule
from logctl.admin.acls.unmatchable import acl_mismatches
from logctl.admin.changes.config_values import entries_of
from logctl.admin.health.causes.model import Level, Remedy, brokers_text, change_remedy, read_remedy
from logctl.admin.journal.team_topics import RULES_TOPIC
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.nodes.open_listeners import open_listeners
from logctl.admin.quotas.quota_reach import CONSUME_RATE
from logctl.admin.quotas.quotas import Subject, subject_arguments, typed_limit
from logctl.admin.quotas.unmatchable import quota_mismatches
from logctl.admin.review.facts import ReviewFacts
from logctl.admin.review.findings import CLUSTER, ReviewFinding, finding, worst
from logctl.admin.review.remedies import set_on_brokers
from logctl.security.exposure import is_loopback, protocols_of
from logctl.security.quotas import ANONYMOUS, USER

BLOCKING_RATE: Final = 1024
"""A quota of at most so many bytes a second is taken for a deliberate block."""
_EVERYONE: Final = (ANYONE, f"User:{ANONYMOUS}")
_HARMLESS: Final = ("describe", "describe-configs", "idempotent-write")
_CLUSTER_POWERS: Final = ("all", "alter", "cluster-action")
_DESTRUCTIVE: Final = (*_CLUSTER_POWERS, "alter-configs", "delete")


def _values(facts: ReviewFacts) -> dict[int, dict[str, str | None]]:
    settings = sorted(facts.broker_settings.items())
    return {broker: {name: config.value for name, config in configs.items()} for broker, configs in settings}


def _securing(facts: ReviewFacts) -> list[Remedy]:
    """Return the playbook that gives logctl's nodes on this machine TLS, passwords and ACLs."""
    folders = {str(Path(node.log_dir).parent) for node in facts.evidence.local.values()}
    if len(folders) != 1 or not facts.view.has_logctl_nodes:
        return []
    return [
        read_remedy("secure the nodes", ["playbook", "run", "secure-running-cluster", "-p", f"data={min(folders)}"])
    ]


def insecure_listeners(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the listeners that other machines reach without a login, and those with a login but without TLS."""
    values = _values(facts)
    for lacking, select in (("a login", open_listeners), ("TLS", _sasl_without_tls)):
        listeners = {broker: found for broker, settings in values.items() if (found := select(settings))}
        if names := sorted({listener for found in listeners.values() for listener in found}):
            yield finding(
                "warning",
                "listeners",
                f"{counted(len(listeners), 'broker')} can be reached without {lacking}",
                f"{join_names(names, 2)} on {brokers_text(listeners)}",
                "move the clients to a SASL_SSL listener; mute this finding if a service mesh protects the port",
                names,
                () if facts.has_authorizer else _securing(facts),
                variant=f"without {lacking}",
                brokers=list(listeners),
            )


def _sasl_without_tls(settings: Mapping[str, str | None]) -> tuple[str, ...]:
    protocols, found = protocols_of(settings), []
    for listener in entries_of(settings.get("listeners") or ""):
        name, _, address = listener.upper().partition("://")
        if protocols.get(name, name) == "SASL_PLAINTEXT" and not is_loopback(address.rpartition(":")[0].strip("[]")):
            found.append(listener)
    return tuple(found)


def open_access(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield that ACLs are not enforced, or protect only the resources that they name."""
    if not facts.has_authorizer and "authorizer" not in facts.gaps:
        yield finding(
            "info" if facts.is_local else "warning",
            CLUSTER,
            "Every client may do everything",
            "the brokers run without an authorizer",
            "give the clients logins and ACLs, then set authorizer.class.name on every node",
            remedies=_securing(facts),
        )
    elif facts.has_authorizer and facts.authorizer.allow_without_acl:
        yield finding(
            "warning",
            CLUSTER,
            "Resources without an ACL are open to every client",
            f"{ALLOW_WITHOUT_ACL}=true",
            f"first grant each client its ACLs, then set {ALLOW_WITHOUT_ACL}=false and restart the nodes",
            remedies=set_on_brokers(facts, ALLOW_WITHOUT_ACL, "false") if facts.broker_settings else (),
            variant="by default",
        )


def _grants(facts: ReviewFacts) -> dict[str, list[Rule]]:
    """Return the allowing ACLs by principal. Those of a super user add nothing, and are left out."""
    grants: dict[str, list[Rule]] = defaultdict(list)
    for rule in facts.acls:
        if rule.permission == "allow" and rule.principal not in (facts.authorizer.super_users or ()):
            grants[rule.principal].append(rule)
    return grants


def _revocations(rules: Iterable[Rule]) -> list[Remedy]:
    """Return a revocation for each principal, host and resource; those on all names first, as they cover others."""
    operations: dict[Rule, list[str]] = defaultdict(list)
    for rule in sorted(rules, key=lambda rule: (not _is_on_all(rule), rule.pattern_type == "literal")):
        operations[rule._replace(operation="")].append(rule.operation)
    return [
        change_remedy("revoke", "acl revoke", **acl_arguments(rule, names, with_host=True))
        for rule, names in operations.items()
    ]


def _is_on_all(rule: Rule) -> bool:
    return (rule.resource_name, rule.pattern_type) == ("*", "literal")


def _is_cluster_power(rule: Rule) -> bool:
    return rule.resource_type == "cluster" and rule.operation in _CLUSTER_POWERS


def _is_application(rules: Sequence[Rule]) -> bool:
    """Return whether the principal reads or writes particular topics, as administrators and brokers do not."""
    of_topics = (rule for rule in rules if rule.resource_type == "topic" and not _is_on_all(rule))
    return any(rule.operation in ("read", "write", "all") and rule.resource_name[:1] != "_" for rule in of_topics)


def _of_acls(severity: Level, principal: str, title: str, hint: str, rules: Sequence[Rule]) -> ReviewFinding:
    detail = join_names((f"{rule.operation} on {rule.resource}" for rule in rules), 2)
    return finding(severity, principal, title, f"an ACL allows {detail}", hint, rules, _revocations(rules))


def broad_acls(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the grants to everyone, and of everything. `cluster_rights` reports administrators."""
    hint = "first grant each client what it needs; mute this finding for a mirror or for public data"
    for principal, rules in _grants(facts).items():
        is_administrator = any(map(_is_cluster_power, rules)) and not _is_application(rules)
        unlimited = [rule for rule in rules if rule.operation == "all" and _is_on_all(rule)]
        if principal not in _EVERYONE:
            if unlimited and not is_administrator:
                yield _of_acls("warning", principal, f"{principal} has all rights on all names", hint, unlimited)
        elif risky := [rule for rule in rules if not _suits_everyone(rule)]:
            who = "Every user has" if principal == ANYONE else "Clients without a login have"
            is_grave = any(rule.operation in _DESTRUCTIVE for rule in risky)
            title = f"{who} {'destructive rights' if is_grave else 'access'}"
            yield _of_acls("critical" if is_grave else "warning", principal, title, hint, risky)


def _suits_everyone(rule: Rule) -> bool:
    return rule.operation in _HARMLESS or (rule.resource_name, rule.operation) == (RULES_TOPIC, "read")


def cluster_rights(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield each application that may change ACLs or act as a broker, and one note for the other such principals."""
    others = []
    for principal, rules in _grants(facts).items():
        if principal in _EVERYONE or not (powers := [*filter(_is_cluster_power, rules)]):
            continue
        if _is_application(rules):
            hint = "Alter lets a client grant itself any right, and ClusterAction lets it read every topic"
            yield _of_acls("warning", principal, f"Application {principal} may administer the cluster", hint, powers)
        else:
            others.append(principal)
    if others:
        yield finding(
            "info",
            "principals",
            f"{counted(len(others), 'principal')} may administer the cluster",
            f"Alter or ClusterAction on the cluster: {join_names(others)}",
            "check that each is an operator or a broker",
            others,
            [read_remedy("list their rights", ["acl", "list", "--cluster"])],
        )


def stale_acls(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the grants for topics and users that do not exist. A denial for a future name is left alone."""
    grants = [rule for rule in facts.acls if rule.permission == "allow" and not any(acl_mismatches(rule))]
    named = {rule.resource_name for rule in grants if (rule.resource_type, rule.pattern_type) == ("topic", "literal")}
    if topics := sorted(named.intersection(facts.absent_topics)):
        yield finding(
            "info",
            "ACLs",
            f"ACLs name {counted(len(topics), 'missing topic')}",
            f"no topic is named {join_names(topics)}",
            "a new topic of that name gets these ACLs; keep them if the topic is still to come",
            topics,
            [change_remedy("revoke", "acl revoke", topic=topics, permission="allow")],
            variant="of topics",
        )
    mechanisms = [mechanisms_in(settings) or () for settings in _values(facts).values()]
    if not facts.scram_users or any(not name.startswith("SCRAM-") for names in mechanisms for name in names):
        return  # the users of other mechanisms cannot be listed
    known = {*_EVERYONE, *(facts.authorizer.super_users or ()), *(f"User:{name}" for name in facts.scram_users)}
    if users := sorted(name for name in {rule.principal for rule in grants} - known if "=" not in name):
        yield finding(
            "info",
            "ACLs",
            f"ACLs name {counted(len(users), 'missing user')}",
            f"no SCRAM password exists for {join_names(users)}",
            "a new user of that name gets these ACLs; keep them if the user logs in with a certificate",
            users,
            [change_remedy("revoke", "acl revoke", principal=users)],
            variant="of users",
        )


def unmatchable_names(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the ACLs and quotas whose names miss what they seem to name."""
    acls = {rule: found for rule in facts.acls if (found := next(acl_mismatches(rule), None))}
    yield from _unmatchable("ACL", acls, _revocations(acls))
    values = _values(facts).values()
    is_anonymous = bool(values) and all(map(lacks_logins, values))
    subjects = (quota.subject for quota in facts.quotas)
    quotas = {subject: found for subject in subjects if (found := _quota_mismatch(subject, is_anonymous))}
    removals = [change_remedy("remove the quota", "quota unset", **subject_arguments(subject)) for subject in quotas]
    yield from _unmatchable("quota", quotas, removals)


def _quota_mismatch(subject: Subject, is_anonymous: bool) -> NameMismatch | None:
    if is_anonymous and dict(subject.parts).get(USER) not in (None, ANONYMOUS):
        return NameMismatch(f"no listener has logins, so every user is {ANONYMOUS}", "limit a client id instead")
    return next(quota_mismatches(subject.parts), None)


def _unmatchable[T](noun: str, found: Mapping[T, NameMismatch], remedies: list[Remedy]) -> Iterator[ReviewFinding]:
    """A name that matches with a custom authorizer or principal builder is a note."""
    if ordered := sorted(found, key=lambda entry: found[entry].is_conditional):
        first = found[ordered[0]]
        yield finding(
            "info" if first.is_conditional else "warning",
            f"{noun}s",
            f"{counted(len(found), noun)} {'may not' if first.is_conditional else 'cannot'} match",
            f"{ordered[0]}: {first.reason}",
            f"create the {noun} that was meant" + (f": {first.hint}" if first.hint else ""),
            ordered,
            remedies,
            reasons={str(entry): str(mismatch) for entry, mismatch in found.items()},
        )


def small_quotas(facts: ReviewFacts) -> Iterator[ReviewFinding]:
    """Yield the quotas under which a large batch is never delivered: a warning if consumers have such a batch."""
    quotas = {str(quota.subject): quota for quota in facts.quotas}
    limits = sorted(facts.batch_limits, key=lambda limit: limit.kind != "quota-below-batch")
    severities: list[Level] = []
    remedies = []
    for limit in limits:
        subject, rates = quotas[limit.fields["entity"]]
        is_stopping = limit.kind == "quota-below-batch" and rates[CONSUME_RATE] > BLOCKING_RATE
        severities.append("warning" if is_stopping else "info")
        rate = {CONSUME_RATE: typed_limit(CONSUME_RATE, limit.fields["needed_rate"])}
        remedies.append(change_remedy("raise the quota", "quota set", limits=rate, **subject_arguments(subject)))
    if limits:
        yield finding(
            worst(severities),
            "quotas",
            f"{counted(len(limits), 'quota')} below the size of one batch",
            f"{limits[0].fields['entity']}: {limits[0].message}",
            "raise the quota, unless it is meant to block the client",
            [limit.fields["entity"] for limit in limits],
            remedies,
        )
