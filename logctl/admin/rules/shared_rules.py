"""The change that publishes, replaces or removes a cluster's rules.

A step has the text that it replaces, and fails if the cluster has another text. So its diff is true also in a stored
plan.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from difflib import unified_diff
from hashlib import sha256
from typing import Final, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.preview import INDENT, PreviewLine, diff_line
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.journal.tables import table_of
from logctl.admin.journal.team_topics import RULES, RULES_TOPIC, TEAM_TOPICS, discover_in
from logctl.admin.rules.applicable import drop_rules_copy
from logctl.admin.rules.published import DOCUMENT, SOURCE, keep_copy, parsed_rules, published_text
from logctl.admin.rules.rules_file import SiteRules
from logctl.client.admin.topics import CATCH_UP_S, TopicCreation, create_topics, delete_topics
from logctl.client.deadline import wait_until
from logctl.client.description import description_of
from logctl.client.routing import refusal
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, StalePlan, UsageError
from logctl.common.files.text import read_document_text, source_name
from logctl.wire import errors

_RESOURCE: Final = Resource("rules", RULES_TOPIC)
_REPLICAS: Final = 3


class RulesArguments(TypedDict):
    text: str | None
    """None removes the rules and their topic."""
    replaces: str | None


def rules_plan(session: Session, path: str | None) -> Plan:
    """Plan to publish the rules of a file, or with None to remove the cluster's rules and their topic. Raises
    UsageError for an invalid file, and another LogctlError if the present rules cannot be read."""
    text, warnings = None, []
    if path is not None:
        text = read_document_text(path)
        warnings = _service_warnings(parsed_rules(text, source_name(path), checks_types=True))
    has_topic = _has_topic(session)
    present = published_text(session.cluster) if has_topic else None
    if not session.cluster.cluster_id:
        raise OperationFailed("rules are stored by cluster id, and this cluster reports no id")
    arguments, back = RulesArguments(text=text, replaces=present), RulesArguments(text=present, replaces=text)
    plan = Plan(_sentence(arguments), cluster_id=session.cluster.cluster_id)
    plan = plan.with_consequences(warning("rule-not-shared", text) for text in warnings)
    step = Step(set_rules.name, plan.title, arguments, Risk.DISRUPTIVE)
    if text != present:
        change, wants = Change(_RESOURCE, _state(present), _state(text)), SnapshotRequest(resources=(_RESOURCE,))
        with suppress(UsageError):  # invalid rules are not brought back
            _check(back)
            step = step._replace(undo=Undo(set_rules.name, _sentence(back), back, Risk.DISRUPTIVE))
    elif text is None and has_topic:
        change, wants = Change(Resource("topic", RULES_TOPIC), {}, None), SnapshotRequest((RULES_TOPIC,))
    else:
        return plan._replace(notes=("the cluster already has these rules" if text else "the cluster has no rules",))
    return plan._replace(changes=(change,), steps=(step._replace(about=(change.resource,)),), wants=wants)


def _service_warnings(rules: SiteRules) -> list[str]:
    return [
        f"{entry.where}: a command that names no broker cannot read {SOURCE}; "
        f"to protect {kind}s there too, also name the file in the context"
        for entry in rules.protected
        for kind in entry.patterns
        if kind not in ("topic", "group", "user")
    ]


def _sentence(arguments: RulesArguments) -> str:
    """Return what a step does."""
    if arguments["text"] is None:
        return f"remove {SOURCE}, and delete topic {RULES_TOPIC}"
    return f"{'publish' if arguments['replaces'] is None else 'replace'} {SOURCE} in topic {RULES_TOPIC}"


def present_text(session: Session) -> str | None:
    """Return the text of the cluster's rules, or None if the cluster has none. Raises LogctlError."""
    return published_text(session.cluster) if _has_topic(session) else None


def _has_topic(session: Session) -> bool:
    metadata = session.cluster.refresh(session.deadline, TEAM_TOPICS)
    for topic in metadata.topics:
        if (topic.name, topic.error_code) == (RULES_TOPIC, errors.TOPIC_AUTHORIZATION_FAILED):
            raise refusal(f"topic {RULES_TOPIC}", topic.error_code, name=RULES_TOPIC)
    return RULES_TOPIC in discover_in(session.cluster, metadata)


def _state(text: str | None) -> State:
    return None if text is None else {"digest": sha256(text.encode()).hexdigest()[:16]}


def _check(arguments: RulesArguments) -> None:
    if arguments["text"] is not None:
        parsed_rules(arguments["text"])


def _observe(session: Session, names: tuple[str, ...]) -> ObservedStates:
    try:
        return ObservedStates({RULES_TOPIC: _state(present_text(session))}, {})
    except (OperationFailed, AccessDenied) as error:
        return ObservedStates({}, {RULES_TOPIC: error})


@action("rules.set")
def set_rules(session: Session, arguments: RulesArguments, dry: bool) -> Outcomes:
    """Write the rules, and create their topic if necessary; or delete the topic."""
    _check(arguments)
    cluster, text, has_topic = session.cluster, arguments["text"], _has_topic(session)
    if (published_text(cluster) if has_topic else None) not in (arguments["replaces"], text):
        raise StalePlan(f"{SOURCE} have changed since the plan was made", "plan the change again")
    if text is not None and not has_topic:
        _create_topic(session, dry)
    if dry:
        return {}
    if text is None:
        if has_topic and (refused := delete_topics(cluster, [RULES_TOPIC], session.deadline)):
            raise refused[RULES_TOPIC]
        drop_rules_copy(cluster.cluster_id)
        _await_topic(session, exists=False)
        return explained(_RESOURCE, f"removed {SOURCE}")
    try:
        published_text(cluster)  # rules that their publisher may not read could not be verified or undone
        table_of(cluster, RULES).write(cluster, {DOCUMENT: {"text": text}})
    except LogctlError:
        if not has_topic:  # the empty topic would refuse every change
            delete_topics(cluster, [RULES_TOPIC], session.renewed().deadline)
        raise
    keep_copy(cluster.cluster_id, text)
    return explained(_RESOURCE, f"published {SOURCE}")


def _create_topic(session: Session, dry: bool) -> None:
    factor = min(_REPLICAS, len(session.cluster.brokers))
    if factor < _REPLICAS and not description_of(session.cluster, session.deadline).is_standard:
        factor = -1  # a hosted cluster may list fewer brokers than it has
    creation = TopicCreation(RULES_TOPIC, 1, factor, {"cleanup.policy": "compact"})
    created = create_topics(session.cluster, [creation], session.deadline, validate_only=dry)[RULES_TOPIC]
    if isinstance(created, LogctlError):
        raise created
    if not dry:
        _await_topic(session, exists=True)


def _await_topic(session: Session, *, exists: bool) -> None:
    """Give the broker time to learn of the topic's creation or deletion."""
    wait_until(lambda: _has_topic(session) == exists, session.deadline.at_most(CATCH_UP_S))


def _diff(step: Step) -> Iterator[PreviewLine]:
    old, new = (str(step.arguments.get(name) or "").splitlines() for name in ("replaces", "text"))
    return (diff_line(line, INDENT) for line in list(unified_diff(old, new, lineterm=""))[2:])


RULES_KIND: Final = ResourceKind(
    "rules", (set_rules,), _observe, shown_by="audit rules", previews_states=False, preview_lines=_diff
)
