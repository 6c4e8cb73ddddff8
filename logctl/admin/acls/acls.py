"""Access rules of a cluster: list, grant and revoke.

A revocation names each rule that was listed, so a rule that is added meanwhile is never removed.
Rules have no state beyond being there, so the name of the resource is the rule itself; `EVERY` looks at all of them.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from itertools import product
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.acls.access_changes import AclTransition, NamePattern, pattern_of
from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import ANYONE, ANYWHERE, Filter, Rule, entry_of, rule_from, rule_of
from logctl.admin.acls.unmatchable import acl_mismatches, principal_warnings
from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import Effect, StepContext
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State, observe
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.plugins import hooks
from logctl.client.admin.acls import (
    RANGES_SINCE,
    create_acls,
    delete_acls,
    describe_acls,
    is_account_number,
    is_range,
    range_support,
)
from logctl.client.capabilities import need
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import VENDOR_HINT, Trait, description_of
from logctl.client.names import or_near
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError

RANGES: Final = Resource("acl", "ranges")
"""Looking at it shows the cluster's `RangeSupport` as a mapping."""
EVERY: Final = Resource("acl", "*")
"""Looking at it shows every rule: {'rules': [{'principal': ..., ...}]}."""


class RulesArguments(TypedDict):
    rules: list[dict[str, Any]]
    restores: NotRequired[bool]
    """In an undo: the cluster had these rules, so they are stored again even if they had no effect."""


def list_rules(cluster: Cluster, wanted: Filter, deadline: Deadline) -> list[Rule]:
    """Return the rules that match, in a fixed order. Raises OperationFailed where the cluster keeps none."""
    need(cluster, "DescribeAcls", deadline)
    acls = describe_acls(cluster, "ACLs", deadline)
    if isinstance(acls, LogctlError):
        raise _with_hint(acls)
    return sorted(filter(wanted.matches, map(rule_of, acls)))


def _with_hint(error: LogctlError) -> LogctlError:
    if error.kafka_name == "SECURITY_DISABLED":
        error.hint = (
            "the brokers run without authorizer.class.name, so all access is allowed; "
            "`logctl up --secure --data NEW-FOLDER` starts a local cluster with ACLs, and "
            f"{Command('playbook run secure-running-cluster -p data=FOLDER')} secures running local nodes"
        )
    return error


def observe_acls(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the states of the ACLs with these names; '*' stands for all ACLs."""
    rules = list_rules(session.cluster, Filter(), session.deadline)
    states: dict[str, State] = {str(rule): _state(rule) for rule in rules}
    has_numbers = bool(description_of(session.cluster, session.deadline).fact(Trait.PRINCIPAL_NAMES).obstacle)
    states[EVERY.name] = {"rules": [rule._asdict() for rule in rules], "has_account_numbers": has_numbers}
    if RANGES.name in names:
        states[RANGES.name] = range_support(session.cluster, session.deadline)._asdict()
    return ObservedStates({name: states[name] for name in names if name in states}, {})


def rules_seen(snapshot: Snapshot) -> list[Rule]:
    """Return all rules of a snapshot that looked at EVERY."""
    state = snapshot.states.get(EVERY)
    return [] if state is None else [rule_from(fields) for fields in state["rules"]]


def refuse_unlisted_numbers(principals: Sequence[str], session: Session) -> None:
    """Raise UsageError if a listing asks for the number of an account whose ACLs are listed by its name."""
    if any(map(is_account_number, principals)):
        _refuse_account_numbers(principals, observe(session, SnapshotRequest(resources=(EVERY,))))


def _refuse_account_numbers(principals: Iterable[str], snapshot: Snapshot) -> None:
    """Raise UsageError for the number of an account whose ACLs are listed by its name, and so would not be found."""
    if (snapshot.states.get(EVERY) or {}).get("has_account_numbers"):
        unlisted = set(principals) - {rule.principal for rule in rules_seen(snapshot)}
        if numbers := sorted(filter(is_account_number, unlisted)):
            hint = f"give the account's id, such as User:sa-abc123; {Command('acl list')} shows the ids"
            raise UsageError(f"this cluster's ACLs cannot be matched by the account number {numbers[0]}", hint)


# -- changing them -----------------------------------------------------------------------------------------------------


class GrantCheck(NamedTuple):
    """Warns of what new ACLs open through a service, given the new and the present ACLs."""

    warnings: Callable[[Collection[Rule], Collection[Rule]], Iterable[str]]


class Grant(NamedTuple):
    """Add rules: allowing or denying ones."""

    rules: tuple[Rule, ...]

    def check(self) -> None:
        """Raise UsageError for a rule that means nothing."""
        if not self.rules:
            raise UsageError("no ACL was specified", "give --principal, --operation and a resource such as --topic")
        for rule in self.rules:
            rule.check()

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(EVERY, *range_resources(self.rules)))

    def plan(self, snapshot: Snapshot) -> Plan:
        _refuse_account_numbers((rule.principal for rule in self.rules), snapshot)
        present = set(rules_seen(snapshot))
        wanted = dict.fromkeys(self.rules)
        missing = [rule for rule in wanted if rule not in present]
        if (support := snapshot.states.get(RANGES)) is not None and not support["accepted"]:
            _refuse_ranges(missing)
        notes = tuple(f"the ACL '{rule}' already exists" for rule in wanted if rule in present)
        changes = tuple(Change(_resource(rule), None, _state(rule)) for rule in missing)
        consequences = list(_doubts([rule for rule in wanted if rule in present], snapshot, are_new=False))
        for check in hooks(lambda plugin: plugin.grant_check, GrantCheck):
            consequences += (warning("access-through-service", text) for text in check.warnings(missing, present))
        plan = Plan(
            f"add {_title_text(missing or self.rules)}",
            changes=changes,
            notes=notes,
            consequences=tuple(consequences),
            aims=_aims("grant", (rule for rule in wanted if rule in present)),
        )
        return plan._replace(steps=(granting(missing),), wants=_looks(missing)) if missing else plan


def range_resources(rules: Iterable[Rule]) -> tuple[Resource, ...]:
    """Return RANGES if the host of any rule is a range; otherwise the brokers need not be asked."""
    return (RANGES,) if any(is_range(rule.host) for rule in rules) else ()


def _refuse_ranges(rules: Iterable[Rule]) -> None:
    """Refuse all rules if any has a range: the others alone could allow what a range was meant to deny."""
    if ranged := [rule for rule in rules if is_range(rule.host)]:
        raise OperationFailed(
            f"cannot add the ACL '{ranged[0]}': a range of addresses needs a KRaft cluster with metadata.version "
            f"{RANGES_SINCE} or later",
            f"name each address in an ACL of its own, or raise metadata.version; {Command('cluster features')} shows "
            "it",
        )


class Revoke(NamedTuple):
    """Remove the rules that match, each by itself."""

    wanted: Filter

    def check(self) -> None:
        """Raise UsageError for a filter that could mean every rule of the cluster."""
        if self.wanted.is_open:
            raise UsageError(
                "the ACL filter would remove the ACLs of all principals on all resources",
                "name the principal or the resource whose ACLs are to be removed",
            )

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(EVERY,))

    def plan(self, snapshot: Snapshot) -> Plan:
        _refuse_account_numbers(self.wanted.principals, snapshot)
        rules = rules_seen(snapshot)
        matching = [rule for rule in rules if self.wanted.matches(rule)]
        aims = _aims("revoke", sorted(set(self._requested(rules)).difference(rules)))
        if matching:
            return revoking(matching)._replace(aims=aims).with_consequences(self._lifted_denials(rules, matching))
        self._refuse_star(rules)
        note = self._other_permission(rules) or no_match(self.wanted, rules)
        return Plan("remove ACLs", notes=(note,), aims=aims).with_consequences(
            warning("name-unmatchable", sentence) for sentence in principal_warnings(self.wanted.principals)
        )

    def _lifted_denials(self, rules: Sequence[Rule], matching: Sequence[Rule]) -> Iterator[Consequence]:
        """Yield the access that begins because a filter that names no permission also selects deny ACLs."""
        if self.wanted.permission != "any" or all(rule.permission == "allow" for rule in matching):
            return
        changes = AclTransition(rules, (), matching, AuthorizerSettings()).changes()
        if gains := [change for change in changes if change.outcome.gained]:
            principals = sorted({change.principal for change in gains})
            denials = sorted({str(rule) for change in gains for rule in change.before if rule})
            message = f"{join_names(principals)} would gain access, because this also removes: {join_names(denials)}"
            advice = "to keep the deny ACLs, add --permission allow"
            yield warning("denial-lifted", message, advice, principals=principals, acls=denials)

    def _refuse_star(self, rules: Sequence[Rule]) -> None:
        """Raise UsageError for a name such as pay*, as `acl list` shows a prefix, while ACLs apply to that prefix."""
        for kind, name in self.wanted.resources:
            if name and name != "*" and name.endswith("*"):
                wider = self.wanted._replace(resources=((kind, name[:-1]),), pattern_type="match")
                if any(map(wider.matches, rules)):
                    raise UsageError(
                        f"no ACL has the literal name {name}, so the access to that prefix would stay",
                        f"to select the prefix, use the name {name[:-1]} with --pattern prefixed",
                    )
                of_kind = filter(self.wanted._replace(resources=((kind, None),)).matches, rules)
                if names := sorted(
                    {rule.resource_name for rule in of_kind if rule.resource_name.startswith(name[:-1])}
                ):
                    raise UsageError(
                        f"an ACL's name is no pattern, so the ACLs on {join_names(names)} would stay",
                        f"name each {kind} instead of {name}",
                    )

    def _requested(self, rules: Sequence[Rule]) -> Iterator[Rule]:
        """Yield the access that the filter names, as ACLs that need not exist. What the filter leaves open is taken
        from the ACLs that apply: the principals of the named resources, or the resources of the named principals."""
        wanted = self.wanted
        permission = "deny" if wanted.permission == "deny" else "allow"
        pattern_type = "prefixed" if wanted.pattern_type == "prefixed" else "literal"
        staying = [rule for rule in rules if rule.permission == permission and not wanted.matches(rule)]
        resources = {(kind, name, pattern_type) for kind, name in wanted.resources if name is not None}
        if not wanted.resources:
            resources = {rule[2:5] for rule in staying if rule.principal in (ANYONE, *wanted.principals)}
        principals = set(wanted.principals) or _principals_on(resources, staying)
        for principal, host, resource in product(principals, wanted.hosts or (ANYWHERE,), resources):
            for operation in wanted.operations or ("all",):
                yield Rule(principal, host, *resource, operation, permission)

    def _other_permission(self, rules: Sequence[Rule]) -> str | None:
        """Return the message for a filter that would match ACLs of the other permission."""
        others = [*filter(self.wanted._replace(permission="any").matches, rules)]
        if not others:
            return None
        permission = others[0].permission
        option = "--deny-principal" if permission == "deny" else "--principal"
        option = option if self.wanted.principals else f"--permission {permission}"
        return f"no ACL matches ({option} selects {counted(len(others), f'{permission} ACL')})"


def _principals_on(resources: Iterable[tuple[str, str, str]], rules: Sequence[Rule]) -> set[str]:
    """Return the principals with an ACL on any name of the resources (type, name and pattern type); only `User:*` if
    that is one of them."""
    principals: set[str] = set()
    for kind, name, pattern_type in resources:
        named = NamePattern("", True) if name == "*" else NamePattern(name, pattern_type == "prefixed")
        patterns = ((rule.principal, pattern_of(rule)) for rule in rules if rule.resource_type == kind)
        principals.update(principal for principal, other in patterns if named.has(other.name) or other.has(named.name))
    return {ANYONE} if ANYONE in principals else principals


def no_match(wanted: Filter, rules: Sequence[Rule]) -> str:
    """Return the message when no rule matches, with similar names."""
    sentence = "no ACL matches"
    prefixes = {(rule.resource_type, f"{rule.resource_name}*") for rule in rules if rule.pattern_type == "prefixed"}
    if starred := sorted(prefixes.intersection(wanted.resources)):
        shown = starred[0][1]
        return f"{sentence} (select {shown} by the name {shown[:-1]} with --pattern prefixed)"
    any_name = tuple((kind, None) for kind, name in wanted.resources if name == "*")
    wider = wanted._replace(resources=any_name, pattern_type="any")
    if any_name and (named := [*filter(wider.matches, rules)]):
        return f"{sentence} ('*' selects only the ACLs of that name, and not: {join_names(named)})"
    suggestion = or_near(sentence, wanted.principals, {rule.principal for rule in rules} - {ANYONE})
    if suggestion != sentence:
        return suggestion
    names = [name for _, name in wanted.resources if name is not None]
    return or_near(sentence, names, {rule.resource_name for rule in rules})


def further_acls_note(wanted: Filter, rules: Sequence[Rule]) -> str:
    """Return a note on the ACLs that the filter leaves out although they apply to its principals, resources and
    operations; empty if there are none."""
    wider = wanted._replace(
        pattern_type="match" if wanted.pattern_type == "any" else wanted.pattern_type,
        principals=wanted.principals and (*wanted.principals, ANYONE),
        operations=wanted.operations and (*wanted.operations, "all"),
    )
    further = [rule for rule in rules if wider.matches(rule) and not wanted.matches(rule)]
    if not further:
        return ""
    without_option = {
        "--pattern match": wider._replace(pattern_type=wanted.pattern_type),
        f"--principal '{ANYONE}'": wider._replace(principals=wanted.principals),
        "--operation all": wider._replace(operations=wanted.operations),
    }
    options = " ".join(option for option, narrow in without_option.items() if not all(map(narrow.matches, further)))
    verb = "applies" if len(further) == 1 else "apply"
    return f"{counted(len(further), 'further ACL')} {verb} ({join_names(further, 1)}); to list all, add {options}"


class RevokeRules(NamedTuple):
    """Remove these rules, as far as they are there."""

    rules: tuple[Rule, ...]

    def check(self) -> None:
        """Accept all rules: any stored ACL can be removed, even an ACL without effect."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(EVERY,))

    def plan(self, snapshot: Snapshot) -> Plan:
        _refuse_account_numbers((rule.principal for rule in self.rules), snapshot)
        present = set(rules_seen(snapshot))
        notes = tuple(f"the ACL '{rule}' does not exist" for rule in self.rules if rule not in present)
        going = [rule for rule in self.rules if rule in present]
        plan = revoking(going) if going else Plan("remove ACLs")
        return plan._replace(notes=notes, aims=_aims("revoke", (rule for rule in self.rules if rule not in present)))


def _aims(verb: str, rules: Iterable[Rule]) -> dict[str, Any]:
    """Return a plan's `aims`: the ACLs that the operator wants to grant or revoke, and that need no step."""
    documents = [rule._asdict() for rule in rules]
    return {"acl": {verb: documents}} if documents else {}


def revoking(rules: Sequence[Rule]) -> Plan:
    """Return the plan that removes exactly these rules, which were seen."""
    changes = tuple(Change(_resource(rule), _state(rule), None) for rule in rules)
    arguments: RulesArguments = {"rules": [rule._asdict() for rule in rules]}
    undo = Undo(grant.name, f"restore {_rules_text(rules)}", RulesArguments({**arguments, "restores": True}))
    step = Step(revoke.name, f"remove {_rules_text(rules)}", arguments, about=_resources(rules), undo=undo)
    return Plan(f"remove {_title_text(rules)}", changes=changes, steps=(step,), wants=_looks(rules))


def granting(rules: Sequence[Rule]) -> Step:
    """Return the step that adds these rules."""
    arguments: RulesArguments = {"rules": [rule._asdict() for rule in rules]}
    undo = Undo(revoke.name, f"remove {_rules_text(rules)}", arguments)
    return Step(grant.name, f"add {_rules_text(rules)}", arguments, about=_resources(rules), undo=undo)


def _grant_effects(arguments: RulesArguments, context: StepContext) -> Iterator[Effect]:
    """Yield the users that lose access by a new deny ACL or gain all access to all topics, and the warnings about ACLs
    that may match nothing."""
    rules = [rule_of(entry_of(rule_from(fields))) for fields in arguments["rules"]]
    yield from (_lost_access(rule) for rule in rules if rule.permission == "deny")
    for rule in rules:
        if rule[2:] == ("topic", "*", "literal", "all", "allow"):
            message = f"{rule.principal} can then read, write and delete every topic, also those created later"
            yield Effect(Risk.DISRUPTIVE, warning("all-topics-granted", message, principal=rule.principal))
    ranges = range_resources(rules)
    seen = context.observe(SnapshotRequest(resources=ranges)) if ranges else Snapshot()
    yield from (Effect(warning=entry) for entry in _doubts(rules, seen, are_new=not arguments.get("restores")))


def revocation_effects(arguments: RulesArguments, context: StepContext) -> Iterator[Effect]:
    for rule in map(rule_from, arguments["rules"]):
        yield Effect(Risk.DISRUPTIVE) if rule.permission == "deny" else _lost_access(rule)


def _lost_access(rule: Rule) -> Effect:
    return Effect(Risk.DISRUPTIVE, resource=Resource("user", rule.principal.removeprefix("User:")))


def _doubts(rules: Sequence[Rule], snapshot: Snapshot, *, are_new: bool) -> Iterator[Consequence]:
    """Yield one warning for each name or range of addresses that may match nothing, however many ACLs have it. Only a
    range that the cluster has not had before refuses the plan."""
    first_with = {mismatch: rule for rule in reversed(rules) for mismatch in acl_mismatches(rule)}
    for mismatch, rule in reversed(first_with.items()):
        yield warning("name-unmatchable", f"the ACL '{rule}' may have no effect: {mismatch}", acl=str(rule))
    if (support := snapshot.states.get(RANGES)) is not None and not support["matched"]:
        for host in sorted({rule.host for rule in rules if is_range(rule.host)}):
            message = f"ACLs for the host {host} have no effect: brokers before Kafka 4.4 match no ranges"
            if are_new:
                yield warning("range-unmatched", message, "name each address in an ACL of its own", host=host)
            else:
                yield warning("name-unmatchable", message, host=host)


def _rules_text(rules: Sequence[Rule]) -> str:
    """Name the ACLs as 'the ACL: ...' or '5 ACLs'; the preview lists each below."""
    return f"the ACL: {rules[0]}" if len(rules) == 1 else _count(rules)


def _title_text(rules: Sequence[Rule]) -> str:
    """Return 'the ACL: ...', or '3 ACLs: allow User:a describe, read on topic t; allow User:a read on group g'."""
    operations: dict[Rule, list[str]] = {}
    for rule in rules:
        operations.setdefault(rule._replace(operation=""), []).append(rule.operation)
    texts = [str(rule._replace(operation=", ".join(names))) for rule, names in operations.items()]
    rest = sum(map(len, list(operations.values())[2:]))
    named = "; ".join(texts[:2]) + (f"; and {rest:,} more" if rest else "")
    return f"{'the ACL' if len(rules) == 1 else _count(rules)}: {named}"


def _count(rules: Sequence[Rule]) -> str:
    return counted(len(rules), "ACL")


def _state(rule: Rule) -> dict[str, Any]:
    """Return the state of a rule that exists; a preview shows it below the name."""
    return {"permission": rule.permission}


def _resource(rule: Rule) -> Resource:
    return Resource("acl", str(rule))


def _resources(rules: Iterable[Rule]) -> tuple[Resource, ...]:
    return tuple(_resource(rule) for rule in rules)


def _looks(rules: Sequence[Rule]) -> SnapshotRequest:
    return SnapshotRequest(resources=(*_resources(rules), *range_resources(rules)))


# -- the actions of the steps ------------------------------------------------------------------------------------------


@action("acl.grant", _grant_effects, apis=("CreateAcls",))
def grant(session: Session, arguments: RulesArguments, dry: bool) -> Outcomes:
    """Add rules by CreateAcls; Kafka has no dry run for this request. Ranges are checked again, for a plan that was
    saved."""
    if obstacle := description_of(session.cluster, session.deadline).fact(Trait.ACLS).obstacle:
        raise NotOffered(f"cannot add ACLs: {obstacle}", VENDOR_HINT)
    rules = [rule_from(fields) for fields in arguments["rules"]]
    if (
        range_resources(rules)
        and not arguments.get("restores")
        and not range_support(session.cluster, session.deadline).accepted
    ):
        _refuse_ranges(rules)
    subjects = {entry_of(rule): f"cannot add {rule}" for rule in rules}
    return {} if dry else _outcomes(dict.fromkeys(rules), create_acls(session.cluster, subjects, session.deadline))


@action("acl.revoke", revocation_effects, apis=("DeleteAcls",), harms_clients=True)
def revoke(session: Session, arguments: RulesArguments, dry: bool) -> Outcomes:
    """Remove rules by DeleteAcls, each by a filter that only it matches; Kafka has no dry run for this request."""
    rules = dict.fromkeys(rule_from(fields) for fields in arguments["rules"])
    subjects = {entry_of(rule): f"cannot remove {rule}" for rule in rules}
    return {} if dry else _outcomes(rules, delete_acls(session.cluster, subjects, session.deadline))


def _outcomes(rules: Iterable[Rule], refusals: Iterable[LogctlError | None]) -> Outcomes:
    return {_resource(rule): error and _with_hint(error) for rule, error in zip(rules, refusals, strict=True)}
