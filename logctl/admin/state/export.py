"""From what is there to a state file: the document that `state apply` would find nothing to do about."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Filter, Rule
from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.changes.snapshot import Resource, SnapshotRequest, Topic, observe_topics, with_running_moves
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import StateSection, declaration
from logctl.admin.quotas import quotas
from logctl.admin.quotas.quotas import DEFAULT, Quota, Subject, exact
from logctl.admin.restoring.denials import temporary_rules
from logctl.admin.restoring.unfinished import topics_with_interim_settings
from logctl.admin.state.acl_folding import folded_acls
from logctl.admin.state.files import KINDS, SECTIONS, OwnerScope, RulePattern, noun_of
from logctl.admin.state.hooks import StateFormat
from logctl.admin.state.scope_patterns import scope_findings
from logctl.admin.team.stopped_work import changed_by_open_runs
from logctl.admin.team.temporary_settings import TemporarySettings, read_temporary_settings
from logctl.admin.topics.seals import own_settings
from logctl.admin.topics.service_topics import service_topics
from logctl.admin.users import users
from logctl.client.admin.cluster import denied_topics
from logctl.client.admin.configs import OF_A_MOVE, describe_each, existing
from logctl.client.admin.users import list_users
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.names import unknown_topics
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError
from logctl.common.patterns import is_pattern, literal_prefix, matches

_QUOTA_FIELDS: Final = {"user": "user", "client-id": "client_id", "ip": "ip"}


class Exported(NamedTuple):
    """`document`: in the form of a state file. `left_out`: why a kind is missing that was not excluded; `failures`:
    things that could not be determined, by name."""

    document: dict[str, Any]
    left_out: list[str]
    failures: dict[str, LogctlError]
    denial: AccessDenied | None = None
    """The failure of a kind that the user may not read at all."""
    may_hide_topics: bool = False
    """A pattern may match topics that the user may not describe."""

    def with_folded_acls(self) -> Exported:
        """Return the export with its ACLs as presets and lists of operations."""
        entries = folded_acls(Rule(**fields) for fields in self.document.get("acls", ()))
        return self._replace(document=self.document | {"acls": entries}) if entries else self


def export_scope(kinds: Sequence[str] | None, patterns: Mapping[str, Sequence[str] | None]) -> tuple[OwnerScope, bool]:
    """Return what is to be exported, and whether no kind was given. A pattern without --kind chooses its kind."""
    given = dict.fromkeys(KINDS) | dict(patterns)
    chosen = list(kinds or [kind for kind in KINDS if given[kind]])
    for kind in chosen:
        if kind not in KINDS:
            raise UsageError(f"--kind {kind}: expected one of {', '.join(KINDS)}")
    for kind in KINDS:
        if given[kind] and kind not in chosen:
            raise UsageError(
                f"a pattern selects {kind}, but --kind does not include {kind}",
                f"add --kind {kind}, or leave out the pattern that selects {kind}",
            )
    scopes: dict[str, Any] = {kind: tuple(given[kind] or ("*",)) for kind in chosen or KINDS}
    if "acls" in scopes:
        scopes["acls"] = tuple(RulePattern(principal) for principal in scopes["acls"])
    return OwnerScope(scopes), not chosen


def export_state(session: Session, owner: str, scope: OwnerScope, *, as_far_as_offered: bool = False) -> Exported:
    """Export the kinds whose scope is not None, as far as the scope covers them. With `as_far_as_offered`, kinds that
    the cluster does not support are left out with a sentence, and kinds that the user may not read are failures;
    otherwise they raise. So does a name that does not exist, where nothing else is found."""
    found: dict[str, Any] = {}
    left_out: list[str] = []
    failures: dict[str, LogctlError] = {}
    is_incomplete: dict[str, bool] = {}
    denial = None
    for kind in _READERS:
        earlier = dict(failures)
        if scope.of(kind) is None:
            continue
        try:
            found[kind] = _READERS[kind](session.cluster, scope, session.deadline, failures)
        except AccessDenied as error:
            if not as_far_as_offered or not error.kafka_name.endswith("AUTHORIZATION_FAILED"):
                raise
            hint = "to export only what this user may read, give --kind or --topic"
            failures[kind] = denial = AccessDenied(f"{kind} are not exported: {error.message}", hint)
        except (NotOffered, OperationFailed) as error:
            if not as_far_as_offered or not is_lacking(error):
                raise
            left_out.append(f"{kind} are not exported: {error.message}")
        is_incomplete[kind] = failures != earlier
    for section in (section for name, section in SECTIONS.items() if scope.of(name) is not None):
        earlier = dict(failures)
        found |= _of_service(session, section, scope, Exported({}, left_out, failures), as_far_as_offered)
        is_incomplete[section.name] = failures != earlier
    if failures and not any(found.values()):
        raise next(iter(failures.values()))
    may_hide = "topics" in found and may_match_hidden_topics(
        session.cluster, scope.of("topics") or (), session.deadline
    )
    if may_hide:
        is_incomplete["topics"] = True
        left_out.append("topics may be missing, because this user may not describe all topics; narrow --topic")
    if as_far_as_offered:
        left_out += _settings_left_out(session)
    _warn_of_open_runs(session, scope, found)
    scopes = {kind: _scope_document(patterns) for kind in found if (patterns := scope.of(kind)) is not None}
    for kind in [kind for kind in scopes if is_incomplete.get(kind)]:
        del scopes[kind]
        left_out.append(f"the file has no scope for {kind}, so that --delete spares the {kind} that were not exported")
    return Exported({"owner": owner, "scope": scopes, **found}, left_out, failures, denial, may_hide)


def _warn_of_open_runs(session: Session, scope: OwnerScope, found: Mapping[str, Any]) -> None:
    """Warn of exported resources that an unfinished playbook run has changed, and may have meant to change back."""

    def is_exported(resource: Resource) -> bool:
        if resource.kind == "acl":
            return any(str(Rule(**rule)) == resource.name for rule in found.get("acls", ()))
        return (kind := f"{resource.kind}s") in found and scope.covers(kind, resource.name)

    for run, changed in changed_by_open_runs(session):
        if names := sorted(map(str, filter(is_exported, changed))):
            session.front_end.warn(
                f"{run} is unfinished and has changed {join_names(names, 10)}, so the exported values may be "
                f"temporary; export again after that run has finished or was rolled back"
            )


def _settings_left_out(session: Session) -> Iterator[str]:
    """Yield a sentence for the groups, and one for the client metrics subscriptions, that have settings."""
    for kind, noun in (("group", "groups"), ("client-metrics", "client metrics subscriptions")):
        sentence = f"the settings of {noun} are not exported, because a state file cannot hold them"
        try:
            entities = existing(session.cluster, kind, session.deadline)
        except NotOffered:
            continue
        except AccessDenied:
            yield f"{sentence}; this user may not list whether there are any"
            continue
        described = describe_each(session.cluster, entities, session.deadline)
        names = [entity.name for entity, configs in described.answers.items() if any(one.is_set for one in configs)]
        if names := sorted([*names, *(entity.name for entity in described.missing)]):
            listing = Command(t"config list {[f'--{kind}', 'NAME']}")
            yield f"{sentence}: {join_names(names, 10)}; show them with {listing}"


def _of_service(
    session: Session,
    section: StateSection,
    scope: OwnerScope,
    exported: Exported,
    is_optional: bool,
) -> dict[str, Any]:
    """Return the exported section of a service. `is_optional`: a cluster may lack the service, and a service that fails
    does not stop the export. The file then has neither the section nor its scope."""
    try:
        if is_optional and section.service and find_service(session, section.service) is None:
            return {}
        session.deadline.renew()
        return dict(declaration(section.module, StateFormat).export(session, scope, exported))
    except LogctlError as error:
        if not is_optional:
            raise
        exported.failures[section.name] = type(error)(f"{section.name} are not exported: {error.message}", error.hint)
        return {}


def is_lacking(error: LogctlError) -> bool:
    """Return whether the error says that the cluster does not offer a kind of resource."""
    return isinstance(error, NotOffered) or error.kafka_name == "SECURITY_DISABLED"


def _scope_document(patterns: Iterable[Any]) -> list[Any]:
    return [_pattern_document(one) if isinstance(one, RulePattern) else one for one in patterns]


def _pattern_document(pattern: RulePattern) -> str | dict[str, str]:
    narrow = {name: text for name, text in pattern._asdict().items() if text != "*"}
    return pattern.principal if narrow.keys() <= {"principal"} else narrow


def _topics(
    cluster: Cluster, scope: OwnerScope, deadline: Deadline, failures: dict[str, LogctlError]
) -> list[dict[str, Any]]:
    snapshot = observe_topics(cluster, SnapshotRequest(None, configs=True), deadline)
    skipped = {name for name, topic in snapshot.topics.items() if topic.internal}.difference(TEAM_TOPICS)
    skipped.update(name for name in TEAM_TOPICS if not scope.names_topic(name))
    covered = {name for name in (*snapshot.topics, *snapshot.failures) if scope.covers("topics", name)} - skipped
    failures.update({name: error for name, error in snapshot.failures.items() if name in covered})
    for name in misnamed(cluster, scope, "topics", {*snapshot.topics, *snapshot.failures}):
        failures[name] = unknown_topics([name], list(snapshot.topics))
    chosen = {name: snapshot.topics[name] for name in sorted(covered - failures.keys())}
    by_reason: dict[str, list[str]] = {}
    for name, held in service_topics(
        cluster, [name for name in chosen if not scope.names_topic(name)], deadline
    ).items():
        by_reason.setdefault(held.reason, []).append(name)
        del chosen[name]
    for reason, names in sorted(by_reason.items()):
        cluster.warn_operator(f"not exported unless named with --topic: {', '.join(sorted(names))} ({reason})")
    topics = with_running_moves(cluster, chosen, deadline).values()
    for topic in topics:
        if topic.unequal_replicas:
            cluster.warn_operator(f"{topic.unequal_replicas}; the lowest count is exported")
    temporary = read_temporary_settings(cluster)
    documents = [topic_document(_with_own_settings(cluster, topic, temporary)) for topic in topics]
    temporary.restoring = topics_with_interim_settings(cluster, deadline)
    for topic, document in zip(topics, documents, strict=True):
        if temporary.is_restoring(topic):
            del document["configs"]
            cluster.warn_operator(
                f"the settings of topic {document['name']} are not exported, because its restore is unfinished"
            )
    return documents


def _with_own_settings(cluster: Cluster, topic: Topic, temporary: TemporarySettings) -> Topic:
    """Return the topic with the operator's values in place of temporary values, and warn of those."""
    settings: dict[str, str | None] = dict(own_settings(cluster, topic))
    for replaced in temporary.of(topic):
        settings |= replaced.own
        exported = "the journal's earlier values are exported" if replaced.plan_id else "these are not exported"
        cluster.warn_operator(f"{replaced.sentence}: {exported}; {replaced.advice}")
    return topic._replace(configs={name: value for name, value in settings.items() if value is not None})


def misnamed(cluster: Cluster, scope: OwnerScope, kind: str, existing: Collection[str]) -> list[str]:
    """Return the exact names in the scope that do not exist, and warn of its patterns. Raises UsageError."""
    names = []
    for finding in scope_findings(scope.of(kind) if scope.must_match else (), noun_of(kind), existing):
        if is_pattern(finding.pattern):
            cluster.warn_operator(finding.sentence)
        else:
            names.append(finding.pattern)
    return names


def _report_scope(cluster: Cluster, scope: OwnerScope, kind: str, existing: Collection[Rule | str]) -> None:
    for finding in scope_findings(scope.of(kind) if scope.must_match else (), noun_of(kind), existing):
        cluster.warn_operator(finding.sentence)


def topic_document(topic: Topic) -> dict[str, Any]:
    return {
        "name": topic.name,
        "partitions": len(topic.partitions),
        **({"replication_factor": topic.replication_factor} if topic.replication_factor else {}),
        "configs": {name: value for name, value in sorted((topic.configs or {}).items()) if name not in OF_A_MOVE},
    }


def _rules(
    cluster: Cluster, scope: OwnerScope, deadline: Deadline, failures: dict[str, LogctlError]
) -> list[dict[str, Any]]:
    rules = acls.list_rules(cluster, Filter(), deadline)
    _report_scope(cluster, scope, "acls", rules)
    temporary = temporary_rules(rules)
    return [rule._asdict() for rule in rules if rule not in temporary and scope.covers("acls", rule)]


def _quotas(
    cluster: Cluster, scope: OwnerScope, deadline: Deadline, failures: dict[str, LogctlError]
) -> list[dict[str, Any]]:
    found = quotas.list_quotas(cluster, deadline)
    _report_scope(cluster, scope, "quotas", [str(quota.subject) for quota in found])
    return [quota_document(quota) for quota in found if scope.covers("quotas", str(quota.subject))]


def quota_document(quota: Quota) -> dict[str, Any]:
    """Return the quota as a state file has it: {'user': 'alice', 'limits': {'producer_byte_rate': 10485760}}."""
    special: dict[str | None, object] = {None: DEFAULT, DEFAULT: {"name": DEFAULT}}
    subject = {_QUOTA_FIELDS[kind]: special.get(name, name) for kind, name in quota.subject.parts}
    return {**subject, "limits": {key: exact(value) for key, value in quota.limits.items()}}


def quota_subject(document: Mapping[str, Any]) -> Subject:
    """Return the subject of a `quota_document`."""
    names = ((kind, document[field]) for kind, field in _QUOTA_FIELDS.items() if field in document)
    return Subject(
        tuple((kind, None if name == DEFAULT else name if isinstance(name, str) else DEFAULT) for kind, name in names)
    )


def _users(
    cluster: Cluster, scope: OwnerScope, deadline: Deadline, failures: dict[str, LogctlError]
) -> list[dict[str, Any]]:
    found = list_users(cluster, deadline)
    failures.update({name: one for name, one in found.failures.items() if scope.covers("users", name)})
    for name in misnamed(cluster, scope, "users", {*found.failures, *(user.name for user in found.users)}):
        failures[name] = users.unknown_user(name, [user.name for user in found.users])
    return [
        {"name": user.name, "mechanisms": list(user.mechanisms)}
        for user in found.users
        if scope.covers("users", user.name)
    ]


_Reader = Callable[[Cluster, OwnerScope, Deadline, dict[str, LogctlError]], list[dict[str, Any]]]
_READERS: Final[Mapping[str, _Reader]] = {"topics": _topics, "acls": _rules, "quotas": _quotas, "users": _users}


def may_match_hidden_topics(cluster: Cluster, patterns: Collection[str], deadline: Deadline) -> bool:
    """Return whether a pattern matches a hidden topic, or has a prefix that the user may not describe as a whole."""
    probes = sorted({f"{literal_prefix(pattern)}{PROBE}" for pattern in patterns if is_pattern(pattern)})
    if not probes:
        return False
    if denied_topics(cluster, probes, deadline):
        return True
    hidden = observe_topics(cluster, SnapshotRequest(None, hidden=True), deadline).hidden
    return any(matches(topic, patterns) and not topic.startswith("__") for topic in hidden.brokers)
