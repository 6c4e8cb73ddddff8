"""Compares the exports of two clusters, resource by resource."""

from __future__ import annotations

import hashlib
import json
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.admin.acls.rules import Rule
from logctl.admin.changes.config_values import same_value
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics, with_running_moves
from logctl.admin.configs.inheritance import BROKER_SETTINGS
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import ClusterTarget, Session
from logctl.admin.journal.privacy import is_secret_setting
from logctl.admin.listings.wording import join_names, with_letters, with_noun
from logctl.admin.state.diff_listing import DEFAULT_KIND, EXISTS, MISSING, ComparedClusters, StateDifference
from logctl.admin.state.export import export_state, is_lacking, quota_subject, topic_document
from logctl.admin.state.files import KINDS, SECTIONS, OwnerScope, noun_of
from logctl.admin.state.scope_patterns import scope_findings
from logctl.client.admin.configs import OF_A_MOVE, Config, Entity, describe_each
from logctl.common.advice import advising
from logctl.common.collector import collector_paused
from logctl.common.errors import AccessDenied, LogctlError
from logctl.security.secrets import HIDDEN

_IDENTITY: Final = ("name", "subject", "user", "client_id", "ip")

Entry = Mapping[str, Any]
"""A resource as a state file has it."""
Name = Rule | str


class ClusterState(NamedTuple):
    """What one cluster has. `entries`: by section and name; a section that could not be read is absent. `unknown`: by
    section, the names that may exist without an entry. `defaults`: the settings that its topics inherit."""

    label: str
    entries: dict[str, dict[Name, Entry]]
    unknown: dict[str, set[str]]
    defaults: dict[str, Config]
    lacking: dict[str, str]
    """By section, why the cluster does not offer it."""
    errors: dict[str, LogctlError]


def compare_clusters(
    session: Session, to_context: str, scope: OwnerScope, *, as_far_as_offered: bool
) -> ComparedClusters:
    """Compare the session's cluster with that of a context. With `as_far_as_offered`, a kind that a cluster lacks is a
    note, and otherwise an error. Raises the first error if nothing can be compared, and for an unmatched pattern."""
    with session.elsewhere(ClusterTarget(context=to_context)) as other, collector_paused():
        if other.cluster.refresh(other.deadline).cluster_id == _cluster_id(session):
            session.front_end.warn(f"context {to_context} names the same cluster, which is compared with itself")
        with advising(session.target):
            left = _read(session, session.context or "this cluster", scope, as_far_as_offered)
        right = _read(other, to_context, scope, as_far_as_offered)
        with advising(session.target):
            _complete_topics(session, left, right)
        _complete_topics(other, right, left)
        errors = left.errors | right.errors
        sections = [section for section in left.entries if section in right.entries]
        if errors and not sections:
            raise next(iter(errors.values()))
        names = {section: _known_names(section, left, right) for section in sections}
        _check_patterns(session, scope, left, right)
        compared = {noun_of(section): len(names[section]) for section in sections if section in KINDS}
        differences = list(differences_of(left, right))
        return ComparedClusters(left.label, right.label, differences, compared, _notes(left, right), errors)


def _cluster_id(session: Session) -> str:
    with advising(session.target):
        return session.cluster.refresh(session.deadline).cluster_id or ""


# -- reading -----------------------------------------------------------------------------------------------------------


def _read(session: Session, label: str, scope: OwnerScope, as_far_as_offered: bool) -> ClusterState:
    """Export one kind after another, so that a refusal costs only its own kind."""
    state = ClusterState(label, {}, {}, {}, {}, {})
    cluster, warn = session.cluster, session.cluster.warn_operator
    cluster.warn_operator = lambda sentence: warn(f"{label}: {sentence}")
    try:
        for kind, patterns in scope.patterns.items():
            session.deadline.renew()
            try:
                service = SECTIONS[kind].service if kind in SECTIONS else None
                if as_far_as_offered and service and find_service(session, service) is None:
                    state.lacking[kind] = "the address of the service is not known"
                else:
                    _read_kind(session, kind, OwnerScope({kind: patterns}, must_match=False), state)
            except LogctlError as error:
                if as_far_as_offered and is_lacking(error):
                    state.lacking[kind] = error.message
                else:
                    _add_error(state, f"{noun_of(kind)}s", error)
    finally:
        cluster.warn_operator = warn
    return state


def _read_kind(session: Session, kind: str, scope: OwnerScope, state: ClusterState) -> None:
    exported = export_state(session, "", scope)
    document, noun = exported.document, noun_of(kind)
    if kind == "topics":
        state.defaults.update(_read_defaults(session, document[kind]))
    state.entries[kind] = {_name_of(kind, entry): entry for entry in document.get(kind, ())}
    state.entries.update({name: {name: document[name]} for name in SECTIONS if name in document and name not in KINDS})
    state.unknown[kind] = set(exported.failures)
    if failed := sorted(exported.failures):
        subject = f"{'the settings of ' * (kind == 'topics')}{with_noun(noun, failed)}"
        _add_error(state, subject, exported.failures[failed[0]])
    if exported.may_hide_topics:
        denial = AccessDenied("the current user may not describe all topics", "limit the comparison with --topic")
        _add_error(state, "hidden topics", denial)


def _add_error(state: ClusterState, subject: str, error: LogctlError) -> None:
    message = f"not compared: {subject} of {state.label}: {error.message}"
    state.errors[f"{subject} of {state.label}"] = type(error)(message, error.hint)


def _name_of(kind: str, entry: Entry) -> Name:
    if kind == "acls":
        return Rule(**entry)
    return str(quota_subject(entry) if kind == "quotas" else entry.get("name") or entry["subject"])


def _read_defaults(session: Session, topics: Collection[Entry]) -> dict[str, Config]:
    """Return what the topics inherit, from a few topics that together inherit every such setting. Unlike the settings
    of brokers, these need no right on the cluster, and have the names and units of topic settings."""
    chosen: list[Entity] = []
    overridden: set[str] | None = None
    for topic in sorted((topic for topic in topics if "configs" in topic), key=lambda topic: len(topic["configs"])):
        if overridden is None or not overridden <= topic["configs"].keys():
            chosen.append(Entity("topic", topic["name"]))
            overridden = set(topic["configs"]) if overridden is None else overridden & topic["configs"].keys()
    described = describe_each(session.cluster, chosen, session.deadline).answers.values()
    configs = (config for own in described for config in own if config.name not in OF_A_MOVE)
    return {config.name: config for config in sorted(configs, key=lambda config: not config.is_set)}


def _complete_topics(session: Session, state: ClusterState, other: ClusterState) -> None:
    """Look up the topics that only the other cluster has exported. Such a topic is missing only if the broker says so:
    it may also be hidden, or lack just its settings."""
    if "topics" not in state.entries or "topics" not in other.entries:
        return
    entries, unknown = state.entries["topics"], state.unknown["topics"]
    if not (names := {*map(str, other.entries["topics"]), *unknown, *other.unknown["topics"]}.difference(entries)):
        return
    session.deadline.renew()
    seen = observe_topics(session.cluster, SnapshotRequest(tuple(sorted(names))), session.deadline)
    for name, topic in with_running_moves(session.cluster, seen.topics, session.deadline).items():
        entries[name] = {field: value for field, value in topic_document(topic).items() if field != "configs"}
    if hidden := sorted(seen.failures):
        _add_error(state, with_noun("topic", hidden), seen.failures[hidden[0]])
    state.unknown["topics"] = set(hidden)


def _check_patterns(session: Session, scope: OwnerScope, left: ClusterState, right: ClusterState) -> None:
    """Raise for a name or pattern that matches in neither cluster, since "no differences" would mislead."""
    for kind in scope.patterns.keys() & left.entries.keys() & right.entries.keys():
        names = {*left.entries[kind], *right.entries[kind], *left.unknown[kind], *right.unknown[kind]}
        for finding in scope_findings(scope.of(kind), noun_of(kind), names):
            if finding.is_unmatched and not (left.errors or right.errors):
                raise finding.refusal(f"neither {left.label} nor {right.label} has one; check the spelling")
            session.front_end.warn(finding.sentence)


# -- comparing ---------------------------------------------------------------------------------------------------------


def differences_of(left: ClusterState, right: ClusterState) -> Iterator[StateDifference]:
    """Yield the differences: the broker defaults, and then the resources by kind and name. Pure."""
    yield from _default_differences(left, right)
    for section in (section for section in left.entries if section in right.entries):
        kind = noun_of(section)
        for name in _known_names(section, left, right):
            ours, theirs = left.entries[section].get(name), right.entries[section].get(name)
            if ours == theirs:
                continue
            shown = with_letters(str(name))
            if ours is None or theirs is None:
                yield _difference(kind, shown, "", *(MISSING if one is None else EXISTS for one in (ours, theirs)))
            elif section == "topics":
                yield from (_difference(kind, shown, *row) for row in _topic_fields(ours, theirs, left, right))
            else:
                yield from (_difference(kind, shown, *row) for row in _differing(_fields(ours), _fields(theirs)))


def _known_names(section: str, left: ClusterState, right: ClusterState) -> list[Name]:
    names = left.entries[section].keys() | right.entries[section].keys()
    return sorted(names.difference(left.unknown.get(section, ()), right.unknown.get(section, ())), key=str)


def _difference(kind: str, name: str, field: str, left: str | None, right: str | None) -> StateDifference:
    if any(value and is_secret_setting(field, value) for value in (left, right)):
        left, right = left and HIDDEN, right and HIDDEN
    return {"kind": kind, "name": name, "field": field, "left": left, "right": right, "topics": None}


def _default_differences(left: ClusterState, right: ClusterState) -> Iterator[StateDifference]:
    """Yield each differing default that a topic inherits in both clusters. A setting that only one cluster knows
    follows from the release, and is no difference."""
    ours, theirs = left.entries.get("topics", {}), right.entries.get("topics", {})
    pairs = [(ours[name], theirs[name]) for name in ours.keys() & theirs.keys()]
    own = [{*one["configs"], *other["configs"]} for one, other in pairs if "configs" in one and "configs" in other]
    overrides = Counter(setting for settings in own for setting in settings)
    for setting in sorted(left.defaults.keys() & right.defaults.keys()):
        first, second = left.defaults[setting], right.defaults[setting]
        count = len(own) - overrides[setting]
        if count and not same_value(setting, first.type, first.value, second.value):
            name = BROKER_SETTINGS.get(setting, setting)
            yield {**_difference(DEFAULT_KIND, name, setting, first.value, second.value), "topics": count}


def _topic_fields(
    ours: Entry, theirs: Entry, left: ClusterState, right: ClusterState
) -> Iterator[tuple[str, str | None, str | None]]:
    """Yield the counts that differ, and the settings that either topic sets and whose effective values differ."""
    for field in ("partitions", "replication_factor"):
        if field in ours and field in theirs and ours[field] != theirs[field]:
            yield field, str(ours[field]), str(theirs[field])
    if "configs" not in ours or "configs" not in theirs:
        return
    for setting in sorted(ours["configs"].keys() | theirs["configs"].keys()):
        first, second = (
            topic["configs"].get(setting, state.defaults[setting].value if setting in state.defaults else None)
            for topic, state in ((ours, left), (theirs, right))
        )
        known = left.defaults.get(setting) or right.defaults.get(setting)
        if not same_value(setting, known.type if known else "", first, second):
            yield setting, first, second


def _fields(entry: Entry) -> dict[str, str | None]:
    """Return the values of a quota, a user or a service's resource as texts."""
    fields: dict[str, str | None] = {}
    for field, value in entry.items():
        if field in _IDENTITY:
            continue
        if isinstance(value, Mapping):
            prefix = "" if field == "limits" else f"{field}."
            fields |= {prefix + name: None if own is None else str(own) for name, own in value.items()}
        elif isinstance(value, list):
            fields[field] = ",".join(sorted(value))
        else:
            fields[field] = _schema_digest(value) if field == "schema" else str(value)
    return fields


def _schema_digest(text: str) -> str:
    """Return a short stand-in for a schema, which ignores the spacing."""
    with suppress(ValueError):
        text = json.dumps(json.loads(text), sort_keys=True)
    return f"sha256:{hashlib.sha256(' '.join(text.split()).encode()).hexdigest()[:12]}"


def _differing(
    ours: Mapping[str, str | None], theirs: Mapping[str, str | None]
) -> Iterator[tuple[str, str | None, str | None]]:
    fields = sorted(ours.keys() | theirs.keys())
    return ((field, ours.get(field), theirs.get(field)) for field in fields if ours.get(field) != theirs.get(field))


def _notes(left: ClusterState, right: ClusterState) -> list[str]:
    """Return a sentence for each kind that only one cluster offers, and for resources with secrets."""
    notes = [
        f"not compared: {noun_of(kind)}s, of which {other.label} has {len(other.entries[kind]):,}; "
        f"in {state.label}, {reason}"
        for state, other in ((left, right), (right, left))
        for kind, reason in state.lacking.items()
        if other.entries.get(kind)
    ]
    for section in (section for section in SECTIONS if section in left.entries and section in right.entries):
        common = (entry for entry in left.entries[section].items() if entry[0] in right.entries[section])
        if masked := [
            name for name, entry in common if any(HIDDEN in (text or "") for text in _fields(entry).values())
        ]:
            notes.append(f"not compared: the secrets of {noun_of(section)}s {join_names(masked)}")
    return notes
