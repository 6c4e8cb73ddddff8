"""Who gains and who loses access by a change of ACLs, and what the change leaves as it was."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache
from typing import Any, Final

from logctl.admin.acls.access_changes import ACCESS, DELETE_RECORDS, AccessChange, AclTransition, NamePattern
from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, SUPER_USERS, AuthorizerSettings, read_settings
from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.explanations import AccessCase, acl_command, explain
from logctl.admin.acls.kept_access import (
    ACCESS_MAYBE_OPEN,
    ACLS_OVERLAP,
    OPERATOR_LOCKED_OUT,
    ROWS_SHOWN,
    left_open,
    overruled,
    planned_rules,
    requested_transition,
)
from logctl.admin.acls.principals import scram_users, unknown_users
from logctl.admin.acls.rules import ANYONE, ANYWHERE, CLUSTER_NAME, OPERATIONS, Filter, Rule, code_of
from logctl.admin.acls.stranded import stranded_topics
from logctl.admin.acls.unmatchable import acl_mismatches
from logctl.admin.changes.consequence import Consequence, Severity, note, unknown, warning
from logctl.admin.changes.direct import is_direct
from logctl.admin.changes.events import Remains
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import group_names
from logctl.admin.groups.unread_records import GroupPositions, groups_text
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.client.admin.acls import needs_parsing, range_support
from logctl.client.admin.cluster import cluster_operations
from logctl.client.admin.transactions import is_id_denied
from logctl.client.description import Trait, description_of
from logctl.client.names import or_near
from logctl.common.errors import LogctlError
from logctl.security.quotas import user_of

_LABELS: Final = {False: "Loses access", True: "Gains access"}
_KINDS: Final = {False: "access-lost", True: "access-gained"}
OTHERS_LOCKED_OUT: Final = "others-locked-out"
OPENED_TO_EVERYONE: Final = "opened-to-everyone"
_KEEPING_ADVICE: Final = {
    False: "to keep the resource open, first grant --operation all on it to 'User:*'",
    True: "to keep the resource closed, first give it another ACL with `acl grant`",
}
_DELETIONS: Final = {"delete": "topic deletion", DELETE_RECORDS: "record deletion"}
_UNUSED_ID: Final = "~logctl-without-acl"
_PUNCTUATION: Final = str.maketrans("", "", "._-")
_text_of: Final = lru_cache(maxsize=1024)(Rule.__str__)


def acl_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the changes of access, the ACLs that change nothing, and names that match nothing yet."""
    added, removed = planned_rules(plan, "acl.grant"), planned_rules(plan, "acl.revoke")
    if not (added or removed) or description_of(session.cluster, session.deadline).fact(Trait.ACLS).obstacle:
        return
    present, settings, is_hidden = read_acls(session, added)
    operator = _operator(session)
    transition = AclTransition(present, added, removed, settings)
    changes = transition.changes()
    topics = _names(session, "topic") if any(rule.resource_type == "topic" for rule in (*added, *removed)) else None
    if settings.doubt:
        is_certain = description_of(session.cluster, session.deadline).fact(Trait.ACLS_ALONE).obstacle
        yield (warning if is_certain or removed else note)("other-authorizer", settings.doubt)
    limit = plan.list_limit(ROWS_SHOWN)
    # A job often cannot read broker settings, and would get hypothetical warnings for each first or last ACL.
    own = [change for change in changes if not (plan.state_files and _is_hypothetical(change))]
    yield from _own_losses(own, operator, settings)
    yield from access_rows(changes, topics, limit, warns_of_hypotheses=not plan.state_files)
    yield from _locked_out_readers(session, changes, topics or ())
    if is_direct(plan, "acl") and settings.is_listed:
        yield from _opened_topics(changes)
    yield from _kept_access(plan, present, settings, operator)
    yield from stranded_topics(transition)
    if is_hidden and any(not change.outcome.gained for change in changes):
        yield unknown(f"super users keep all access, and the brokers do not show {SUPER_USERS}", setting=SUPER_USERS)
    yield from _unknown_resources(plan, session, transition.added, topics)
    if is_direct(plan, "acl"):
        yield from _missed_denials(session, transition.added, present, topics)
    known = {ANYONE, *(settings.super_users or ()), *(rule.principal for rule in present)}
    principals = {rule.principal for rule in transition.added if rule.principal.startswith("User:")} - known
    yield from unknown_users(plan, session, map(user_of, principals))


def check_access(plan: Plan, session: Session) -> Iterator[Remains]:
    """Yield the access that is still not as the grant or the revocation requested."""
    present, settings, _ = read_acls(session, planned_rules(plan, "acl.grant"))
    kept = _kept_access(plan, present, settings, _operator(session))
    yield from (Remains(entry) for entry in kept if entry.severity is Severity.WARNING)


def _kept_access(
    plan: Plan, present: Sequence[Rule], settings: AuthorizerSettings, operator: str | None
) -> list[Consequence]:
    """Return the access that is not as requested, the same before and after the change. It misses the aim only of a
    command that grants or revokes."""
    requested, limit = requested_transition(plan, present, settings), plan.list_limit(ROWS_SHOWN)
    removes = bool(planned_rules(plan, "acl.revoke"))
    kept, opened = list(overruled(requested, limit, removes=removes)), list(left_open(requested))
    if removes or planned_rules(plan, "acl.grant"):
        changed = requested_transition(plan._replace(aims={}), present, settings) if plan.aims else requested
        kept += (*opened, *kept_by_cluster(changed, operator, limit))
    else:
        kept += opened or kept_by_cluster(requested, operator, limit)
    if is_direct(plan, "acl"):
        return kept
    return [entry._replace(kind=ACLS_OVERLAP) if entry.refuses else entry for entry in kept]


def read_acls(session: Session, added: Sequence[Rule]) -> tuple[list[Rule], AuthorizerSettings, bool]:
    """Return all ACLs, the authorizer's settings, and whether the brokers hide their super users."""
    present = list_rules(session.cluster, Filter(), session.deadline)
    settings = read_settings(session.cluster, session.deadline)
    if any(needs_parsing(host) for host in {rule.host for rule in (*present, *added)}):
        settings = settings._replace(parses_hosts=range_support(session.cluster, session.deadline).matched)
    operator, is_hidden = _operator(session), settings.super_users is None
    if is_hidden and operator and _is_super_user(session, operator, present, settings):
        settings = settings._replace(super_users=frozenset([operator]))
    if settings.allow_without_acl is None:
        settings = settings._replace(allow_without_acl=_probed_default(session, present, settings))
    return present, settings, is_hidden


def _probed_default(session: Session, present: Sequence[Rule], settings: AuthorizerSettings) -> bool | None:
    """Return whether a resource without ACLs is open, by the operator's own access to such a transactional id. None if
    an ACL covers the id, or the operator has access and may be a super user."""
    rules = (rule for rule in present if rule.resource_type == "transactional-id")
    if settings.doubt or any(rule.resource_name == "*" or _UNUSED_ID.startswith(rule.resource_name) for rule in rules):
        return None
    with suppress(LogctlError):
        if is_id_denied(session.cluster, _UNUSED_ID, session.deadline):
            return False
        if settings.super_users == frozenset():
            return True
    return None


# -- gains and losses --------------------------------------------------------------------------------------------------


def access_rows(
    changes: Iterable[AccessChange],
    topics: Sequence[str] | None,
    limit: int = ROWS_SHOWN,
    *,
    warns_of_hypotheses: bool = True,
) -> Iterator[Consequence]:
    """Yield a row for each principal and set of operations; the last row of many holds all remaining changes.
    `topics`: the sorted names of the existing topics, if known."""
    rows: dict[bool, dict[object, list[AccessChange]]] = {False: {}, True: {}}
    for change in changes:
        key = change.principal, change.resource_type, change.outcome, _is_by_default(change)
        rows[change.outcome.gained].setdefault(key, []).append(change)
    for gained, by_key in rows.items():
        groups = sorted(by_key.values(), key=lambda group: (not _is_by_default(group[0]), group[0].principal != ANYONE))
        if not groups:
            yield _row(gained, "nobody", [])
        for group in groups[:limit]:
            row = _row(gained, _row_text(group, topics), group)
            is_quiet = _is_hypothetical(group[0]) and not warns_of_hypotheses
            yield row._replace(severity=Severity.NOTE) if is_quiet else row
        if rest := [change for group in groups[limit:] for change in group]:
            principals = join_names(dict.fromkeys(change.principal for change in rest))
            yield _row(gained, f"{counted(len(rest), 'more change')} for {principals}; -o json lists all", rest)


def _locked_out_readers(
    session: Session, changes: Iterable[AccessChange], topics: Sequence[str]
) -> Iterator[Consequence]:
    """Yield the groups that are reading a topic which gets its first ACL, where the brokers hide whether such a topic
    is open. These readers show that it is, unless they are super users."""
    names = {name for change in _by_hidden_default(changes, gained=False) for name in _matching(change, topics)}
    positions = GroupPositions(session, names)
    running = [(name, group) for name in names for group, count in positions.members_by_group(name).items() if count]
    if running:
        read, groups = (sorted(set(column)) for column in zip(*running, strict=True))
        message = (
            f"{with_noun('topic', read)} can be read without an ACL, as by {groups_text(groups)}; the first ACL locks "
            "out all readers that it does not name"
        )
        yield warning(OTHERS_LOCKED_OUT, message, _KEEPING_ADVICE[False], topics=read, groups=groups)


def _opened_topics(changes: Iterable[AccessChange]) -> Iterator[Consequence]:
    """Yield the topics that lose their last ACL, where the brokers hide whether such a topic is open. They hide that
    setting only if it was given."""
    if names := sorted({change.pattern.name for change in _by_hidden_default(changes, gained=True)}):
        message = (
            f"{with_noun('topic', names)} would have no ACL, and so be open to everyone if {ALLOW_WITHOUT_ACL}=true; "
            "the brokers hide the value of that setting"
        )
        yield warning(OPENED_TO_EVERYONE, message, _KEEPING_ADVICE[True], topics=names)


def _by_hidden_default(changes: Iterable[AccessChange], *, gained: bool) -> Iterator[AccessChange]:
    """Yield the changes by which everyone can newly read topics, or no longer, if a topic without ACLs is open."""
    return (
        change
        for change in changes
        if (change.principal, change.resource_type, change.outcome.if_open) == (ANYONE, "topic", True)
        if "read" in change.operations and change.outcome.gained == gained and _is_unnamed(change)
    )


def _row(gained: bool, message: str, changes: Sequence[AccessChange]) -> Consequence:
    severity = Severity.WARNING if any(map(_is_by_default, changes)) else Severity.NOTE
    fields = {"changes": [_document(change) for change in changes]}
    if not any(map(_is_unasked, changes)):
        return Consequence(_KINDS[gained], severity, message, fields, label=_LABELS[gained])
    kind = OPENED_TO_EVERYONE if gained else OTHERS_LOCKED_OUT
    return Consequence(kind, severity, message, fields, _KEEPING_ADVICE[gained], _LABELS[gained])


def _is_unasked(change: AccessChange) -> bool:
    return _is_unnamed(change) and change.outcome.if_open is None


def _is_unnamed(change: AccessChange) -> bool:
    """Return whether a first or last ACL causes the change, and is no denial of all that changes."""
    denials = (rule for rule in (*change.before, *change.after) if rule and rule.permission == "deny")
    is_named = any(rule.operation == "all" for rule in denials)
    return _is_by_default(change) and not is_named


def _is_by_default(change: AccessChange) -> bool:
    """Return whether the change comes from a resource's first or last ACL, which no command states."""
    return None in change.before or None in change.after


def _is_hypothetical(change: AccessChange) -> bool:
    """Return whether the change depends on a hidden setting, and cannot lock administrators out of the cluster."""
    return change.outcome.if_open is not None and change.resource_type != "cluster"


def _document(change: AccessChange) -> dict[str, Any]:
    return {
        "principal": change.principal,
        "except_principals": list(change.except_principals),
        "host": change.outcome.host,
        "except_hosts": list(change.outcome.except_hosts),
        "operations": list(change.operations),
        "resource_type": change.resource_type,
        "resource": change.pattern._asdict(),
        "except_resources": [pattern._asdict() for pattern in change.except_patterns],
        "if_allow_without_acl": change.outcome.if_open,
        "by_cluster": change.outcome.by_cluster,
        "decided_before_by": [_text_of(rule) for rule in change.before if rule],
        "decided_after_by": [_text_of(rule) for rule in change.after if rule],
    }


def _row_text(group: Sequence[AccessChange], topics: Sequence[str] | None) -> str:
    """Return 'User:ann: read on topic orders (was allowed by: ...)' for changes that differ only in their resources."""
    first, outcome = group[0], group[0].outcome
    hosts = "" if outcome.host == ANYWHERE else f" from {outcome.host}"
    if outcome.except_hosts:
        hosts += f"{hosts and ','} except from {join_names(outcome.except_hosts)}"
    condition = ""
    if outcome.if_open is not None:
        condition = f", if {ALLOW_WITHOUT_ACL}={str(outcome.if_open).lower()}, which the brokers do not show"
    access = f"{_operations_text(first)} on {_resources_text(group, topics)}{hosts}"
    return f"{_principals_text(group)}: {access}{_reason_text(group)}{condition}"


def _principals_text(group: Sequence[AccessChange]) -> str:
    if group[0].principal != ANYONE:
        return group[0].principal
    excepted = {change.except_principals for change in group}
    names = sorted({name for principals in excepted for name in principals})
    return f"everyone{' (on some resources)' * (len(excepted) > 1)} except {join_names(names)}" if names else "everyone"


def _operations_text(change: AccessChange) -> str:
    kind = change.resource_type
    operations = _operation_names(kind, change.operations)
    lacking = _operation_names(kind, [operation for operation in ACCESS[kind] if operation not in change.operations])
    if len(operations) <= max(3, len(lacking)):
        return ", ".join(operations)
    return f"all operations but {', '.join(lacking)}" if lacking else "all operations"


def _operation_names(kind: str, operations: Sequence[str]) -> list[str]:
    """Return the operations for a sentence. On a topic, 'delete' stands for deleting the topic and its records."""
    if kind != "topic" or {"delete", DELETE_RECORDS}.issubset(operations):
        return [operation for operation in operations if operation != DELETE_RECORDS]
    return [_DELETIONS.get(operation, operation) for operation in operations]


def _resources_text(group: Sequence[AccessChange], topics: Sequence[str] | None) -> str:
    kind = group[0].resource_type
    if kind == "cluster":
        return "the cluster"
    included = dict.fromkeys(change.pattern for change in group)
    excepted = dict.fromkeys(pattern for change in group for pattern in change.except_patterns)
    patterns = [pattern for pattern in included if pattern not in excepted]
    text = join_names(_pattern_text(kind, pattern) for pattern in patterns)
    if exceptions := [_pattern_text(kind, pattern) for pattern in excepted if pattern not in included]:
        text += f" except {join_names(exceptions)}"
    if kind == "topic" and topics is not None and any(pattern.is_prefix for pattern in patterns):
        existing = sorted({name for change in group for name in _matching(change, topics)})
        text += f" [now {join_names(existing) or 'no topic'}]"
    return text


def _pattern_text(kind: str, pattern: NamePattern) -> str:
    if not pattern.is_prefix:
        return f"{kind} {pattern.name}"
    return f"every {kind} beginning with {pattern.name}" if pattern.name else f"every {kind}"


def _matching(change: AccessChange, names: Sequence[str]) -> set[str]:
    def named(pattern: NamePattern) -> Sequence[str]:
        end = pattern.name + ("\U0010ffff" if pattern.is_prefix else "\0")
        return names[bisect_left(names, pattern.name) : bisect_left(names, end)]

    return set(named(change.pattern)).difference(*map(named, change.except_patterns))


def _reason_text(group: Sequence[AccessChange]) -> str:
    gained = group[0].outcome.gained
    if _is_by_default(group[0]):
        if group[0].outcome.by_cluster and gained:
            return " (the cluster's last ACL is removed; without ACLs the cluster allows that to everyone)"
        if group[0].outcome.by_cluster:
            return " (the cluster's first ACL is added; without ACLs the cluster allowed that to everyone)"
        if gained:
            return " (the last ACL is removed, and a resource without ACLs is open to everyone)"
        return " (the first ACL is added; without ACLs the resource was open to everyone)"
    rules = dict.fromkeys(rule for change in group for rule in change.before)
    return f" (was {'denied' if gained else 'allowed'} by: {join_names(rules, 2)})" if rules else ""


def kept_by_cluster(transition: AclTransition, operator: str | None, limit: int = ROWS_SHOWN) -> Iterator[Consequence]:
    """Yield the denials and revocations on topics that a right on the cluster defeats."""
    added, settings = set(transition.added), transition.settings
    defeated: dict[Rule | None, dict[Rule, tuple[str, ...]]] = {}
    for rule in (*transition.added, *transition.removed):
        if (rule.permission == "deny") == (rule in added) and rule.principal not in (settings.super_users or ()):
            for deciding, operations in transition.cluster_rights_after(rule):
                if rule in added or deciding not in added:
                    defeated.setdefault(deciding, {})[rule] = operations
    for deciding, rules in list(defeated.items())[:limit]:
        access = join_names(
            f"{rule.principal}: {', '.join(_operation_names('topic', operations))} on {rule.resource}"
            for rule, operations in rules.items()
        )
        severity, cause = Severity.WARNING, f"by: {deciding}"
        if deciding is not None:
            command = acl_command("revoke", deciding)
            advice = f"a right on the cluster outweighs a topic's ACLs; to end all that this ACL allows: {command}"
        else:
            cause = f"the cluster has no ACL, and {ALLOW_WITHOUT_ACL}=true"
            if settings.allow_without_acl is None:
                cause = f"if {ALLOW_WITHOUT_ACL}=true, which the brokers do not show: the cluster has no ACL"
                severity = Severity.NOTE if added.isdisjoint(rules) else severity
            keeper = operator if operator and all(rule.principal != operator for rule in rules) else "User:ADMIN"
            grant = find("acl", "grant").advised({"principal": [keeper], "operation": ["all"], "cluster": True})
            advice = f"to close the cluster to all other users: {grant.line}"
        fields = {"acls": [*map(str, rules)], "decided_by": deciding and str(deciding)}
        kept = Consequence("access-kept-by-cluster", severity, f"{access} stays allowed ({cause})", fields, advice)
        if deciding is None and settings.allow_without_acl is None:
            yield kept._replace(kind=ACCESS_MAYBE_OPEN)
        elif deciding is None or deciding.principal in (ANYONE, *(rule.principal for rule in rules)):
            yield kept
        else:  # one user's right on the cluster is an exception to an ACL for everyone
            yield kept._replace(kind=ACLS_OVERLAP)
    if rest := [str(deciding) for deciding in list(defeated)[limit:]]:
        message = f"creating or deleting these topics also stays allowed by {counted(len(rest), 'more cluster ACL')}"
        yield warning("more-access-kept-by-cluster", message, decided_by=rest)


# -- the operator ------------------------------------------------------------------------------------------------------


def _operator(session: Session) -> str | None:
    """Return the session's own principal; None where the broker derives it from a certificate, ticket or token."""
    client = session.cluster.client
    return "User:ANONYMOUS" if client.is_anonymous else client.principal


def _is_super_user(session: Session, operator: str, present: Sequence[Rule], settings: AuthorizerSettings) -> bool:
    """Return whether the cluster gives the operator a right that the ACLs do not give."""
    granted = cluster_operations(session.cluster, session.deadline)
    rules = [rule for rule in present if rule.resource_type == "cluster"]
    return any(
        explain(rules, AccessCase(operator, "", operation, "cluster", CLUSTER_NAME), settings).allowed is False
        for operation in OPERATIONS["cluster"]
        if granted > 0 and granted >> code_of("operation", operation) & 1
    )


def _own_losses(
    changes: Sequence[AccessChange], operator: str | None, settings: AuthorizerSettings
) -> Iterator[Consequence]:
    losses = [change for change in changes if not change.outcome.gained]
    if operator is not None:
        losses = [change for change in losses if change.is_for(operator)]
    locking = [change for change in losses if change.resource_type == "cluster" and "alter" in change.operations]
    advice = "without alter on the cluster you cannot change ACLs, nor undo this change" if locking else ""
    if operator is None and locking:
        message = f"you may lose your own access: {_row_text(locking[:1], None)}; your login's principal is unknown"
        kind = OPERATOR_LOCKED_OUT if any(map(_is_unconditional, locking)) else "own-access-lost"
        yield warning(kind, message, advice, principal=None, locks_out=True)
    elif operator is not None and losses and operator not in (settings.super_users or ()):
        is_certain = any(map(_is_unconditional, locking or losses))
        ordered = [*locking, *(loss for loss in losses if loss not in locking)]
        access = _lost_access_text([loss for loss in ordered if _is_unconditional(loss) or not is_certain])
        message = f"you ({operator}) {'lose' if is_certain else 'may lose'} {access}"
        if locking and is_certain:
            advice += "; first grant yourself that right, or log in as another administrator"
            yield warning(OPERATOR_LOCKED_OUT, message, advice, principal=operator, locks_out=True)
        else:
            yield warning("own-access-lost", message, advice, principal=operator, locks_out=bool(locking))


def _is_unconditional(change: AccessChange) -> bool:
    return (change.outcome.if_open, change.outcome.host, change.outcome.except_hosts) == (None, ANYWHERE, ())


def _lost_access_text(losses: Sequence[AccessChange]) -> str:
    """Return 'all operations on topic a; read on group b', with each resource once."""
    by_resource: dict[str, AccessChange] = {}
    for loss in losses:
        resource = _resources_text([loss], None)
        bits = loss.outcome.bits | by_resource.get(resource, loss).outcome.bits
        by_resource[resource] = replace(loss, outcome=loss.outcome._replace(bits=bits))
    texts = [f"{_operations_text(loss)} on {resource}" for resource, loss in by_resource.items()]
    return "; ".join(texts[:2]) + (f"; and access to {counted(len(texts) - 2, 'more resource')}" if texts[2:] else "")


# -- names that match nothing ------------------------------------------------------------------------------------------


def _names(session: Session, kind: str) -> list[str] | None:
    """Return the sorted names of the topics or groups; None if they cannot be listed."""
    with suppress(LogctlError):
        if kind == "group":
            return sorted(group_names(session.cluster, session.deadline))
        return sorted(topic.name for topic in session.cluster.refresh(session.deadline, None).topics if topic.name)
    return None


def _unknown_resources(
    plan: Plan, session: Session, added: Sequence[Rule], topics: Sequence[str] | None
) -> Iterator[Consequence]:
    """Yield the topics and groups that do not exist: an ACL may precede its resource, but the name may be misspelt."""
    for kind in ("topic", "group"):
        named = {rule.resource_name for rule in added if (rule.resource_type, rule.pattern_type) == (kind, "literal")}
        named -= {"*", *(change.resource.name for change in plan.changes if change.resource.kind == kind)}
        if kind == "topic":
            named.difference_update(TEAM_TOPICS)  # created on first use
        existing = None if not named else topics if kind == "topic" else _names(session, kind)
        if existing is not None and (missing := sorted(named.difference(existing))):
            message = f"no {kind} {join_names(missing)} exists yet"
            message = or_near(message, missing, existing) if len(missing) == 1 else message
            yield note("unknown-resource", message, resource_type=kind, names=missing)


def _missed_denials(
    session: Session, added: Sequence[Rule], present: Sequence[Rule], topics: Sequence[str] | None
) -> Iterator[Consequence]:
    """Yield the deny ACLs whose spelling brokers do not match, and those that match nothing although a topic, group or
    user exists that they seem to name: its name differs only in case or punctuation, or begins with a name that was not
    given as a prefix."""
    denials = [rule for rule in added if rule.permission == "deny"]
    misspelt = {mismatch: rule for rule in denials for mismatch in acl_mismatches(rule)}
    for mismatch, rule in misspelt.items():
        if not mismatch.is_conditional:
            message = f"the denial would match no client: {mismatch.reason}"
            yield warning("denial-unmatched", message, mismatch.hint, acl=str(rule))
    for kind in ("topic", "group"):
        named = {rule.resource_name for rule in denials if (rule.resource_type, rule.pattern_type) == (kind, "literal")}
        existing = (topics if kind == "topic" else _names(session, kind) if named - {"*"} else None) or ()
        for name in sorted(named.difference(existing) - {"*"}):
            if twins := _twins(name, existing):
                advice = f"did you mean {join_names(twins)}?"
            elif twins := [other for other in existing if other.startswith(name)]:
                advice = f"to deny every {kind} that begins with {name}, add --pattern prefixed"
            else:
                continue
            message = f"no {kind} is named {name}, so the denial would not cover {join_names(twins)}"
            yield warning("denial-unmatched", message, advice, resource_type=kind, name=name, near=twins)
    if unknown_ones := {rule.principal for rule in denials} - {ANYONE}:
        users = {f"User:{name}" for name in scram_users(session)}
        users.update(rule.principal for rule in present if rule.permission == "allow")
        for name in sorted(unknown_ones - users):
            if twins := _twins(name, sorted(users)):
                message = f"no user is known as {name}, so the denial would not stop {join_names(twins)}"
                advice = f"did you mean {join_names(twins)}?"
                yield warning("denial-unmatched", message, advice, resource_type="user", name=name, near=twins)


def _twins(name: str, others: Iterable[str]) -> list[str]:
    """Return the names that differ from this name only in case, and in '.', '_' and '-'."""
    return [other for other in others if other.lower().translate(_PUNCTUATION) == name.lower().translate(_PUNCTUATION)]
