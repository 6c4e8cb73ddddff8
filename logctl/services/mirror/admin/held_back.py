"""The settings and ACLs that a failover applies, as the mirror has last read them from the source."""

from __future__ import annotations

import hashlib
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from logctl.admin.acls.acls import Grant, RevokeRules
from logctl.admin.acls.rules import rule_of
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Operation, Plan, Step
from logctl.admin.changes.snapshot import merged, observe
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.configs.effects import ENFORCED_BEFORE
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.configs import Entity
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.service_records import customary_format
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.partition_progress import running_statuses
from logctl.services.mirror.model.acl_rules import denied_writes, is_deny, is_transactional
from logctl.services.mirror.model.acl_safeguards import denies_without_acl, opened_by_patterns, opening_sentence
from logctl.services.mirror.model.acls import (
    failover_acls,
    failover_changes,
    held_back_acls,
    narrowed_acls,
    plan_acls,
    possible_substitutes,
    read_acls,
    substitute_acls,
    surplus_acls,
)
from logctl.services.mirror.model.control import ControlReader, MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.held_settings import held_back_settings
from logctl.services.mirror.model.names import mirror_maker_topics, mirror_of_topic
from logctl.services.mirror.model.progress import StopCause
from logctl.services.mirror.model.selection import is_never_copied, is_selected
from logctl.services.mirror.model.topic_planner import plan_topics
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.wire.access_control import AccessControlEntry, AclResource

_POLL_S: Final = 0.5
_MAX_NAMED_ACLS: Final = 50


def held_back_plans(session: Session, definition: MirrorDefinition) -> list[Plan]:
    """Empty if the target has all of them."""
    return [
        *settings_plans(session, held_back_settings(session.cluster, definition, session.deadline)),
        *acl_plans(session, definition),
    ]


def held_back_digest(control: MirrorControl) -> str:
    """Changes with the settings and ACLs that a failover would apply."""
    settings = sorted((topic, sorted(stored.held_back.items())) for topic, stored in stored_topics(control).items())
    acls = [*sorted(failover_acls(control)), *sorted(substitute_acls(control).items())]
    return hashlib.sha256(repr((settings, acls)).encode()).hexdigest()[:16]


def wait_for_last_changes(session: Session, source: Cluster, definition: MirrorDefinition) -> str:
    """A running mirror reads the source's settings and ACLs only periodically, so it gets half of the timeout to follow
    the latest changes. Returns the last result of `not_followed`."""
    target, deadline = session.cluster, session.deadline
    reader, patience = ControlReader(target, definition.name), deadline.at_most(deadline.left_s / 2)
    with session.front_end.waiting() as show:
        while True:
            control = reader.read(deadline)
            changed = not_followed(source, target, definition, control, deadline)
            if not changed or patience.expired or not running_statuses(control):
                return changed
            show(f"waiting: {changed}")
            patience.pause(_POLL_S)


def not_followed(
    source: Cluster, target: Cluster, definition: MirrorDefinition, control: MirrorControl, deadline: Deadline
) -> str:
    """A sentence about the source's topics, settings and ACLs that the mirror lacks; empty if it lacks none. Raises
    AccessDenied if these cannot be read."""
    # The mirror sends these requests in every round. Without them, a setting that the target refuses would count as not
    # copied yet, and block the failover.
    target.always_validates = True
    try:
        plan = plan_topics(source, target, definition, deadline, control)
    finally:
        target.always_validates = False
    for stop in plan.stops.values():
        if stop.cause is StopCause.NOT_AUTHORIZED:
            hint = "the user who runs the failover needs DescribeConfigs on the mirrored topics of both clusters"
            raise AccessDenied(f"cannot compare the settings of the mirrored topics: {stop.problem}", hint)
    copies = {name: topic for name, topic in plan.topics.items() if not topic.has_other_records}
    topics = [name for name, topic in copies.items() if not topic.is_followed(plan.stored.get(name))]
    changed = [f"{'topic' if len(topics) == 1 else 'topics'} {join_names(topics)}"] if topics else []
    if definition.copies_acls:
        acls = plan_acls(source, target, plan, control, deadline, as_last_narrowed=True)
        changed += [f"the ACLs ({join_names(map(rule_of, acls.outdated))})"] if acls.outdated else []
    return f"the mirror has not copied the latest changes of {' and '.join(changed)}" if changed else ""


def acl_warnings(source: Cluster | None, target: Cluster, mirror: FoundMirror, deadline: Deadline) -> list[Consequence]:
    """The ACLs that may surprise an operator after the failover."""
    if not mirror.definition.copies_acls:
        return []
    return [*_added_acl_warnings(target, mirror, deadline), *_kept_acl_warnings(source, target, mirror, deadline)]


def _added_acl_warnings(target: Cluster, mirror: FoundMirror, deadline: Deadline) -> list[Consequence]:
    control, warnings = mirror.control, []
    if denied := denied_writes(failover_acls(control)):
        warnings.append(
            warning(
                "acls-deny-writes",
                "the target cluster gets these ACLs of the source cluster, which keep producers from writing: "
                f"{_named(denied)}; if an ACL only served to stop writes to the source, remove it on the target with "
                f"{Command('acl revoke')} after the failover",
                acls=_rules(denied),
            )
        )
    if left_out := sorted(filter(is_transactional, narrowed_acls(control))):
        warnings.append(
            warning(
                "acls-narrowed",
                "these ACLs are left out, because they may cover the target's own transactional ids: "
                f"{_named(left_out)}; before transactional producers start, grant their ids with "
                f"{Command('acl grant')} on the target",
                acls=_rules(left_out),
            )
        )
    if narrowed := {acl: topic for acl, topic in narrowed_acls(control).items() if not is_transactional(acl)}:
        patterns = [f"{rule_of(acl)} (would cover {topic})" for acl, topic in sorted(narrowed.items())]
        warnings.append(
            warning(
                "acls-narrowed",
                "these ACLs are copied for the mirrored topics only, because their patterns also match other topics on "
                f"the target: {join_names(patterns, _MAX_NAMED_ACLS)}; if topics created later need these ACLs, use "
                f"{Command('acl grant')} on the target",
                acls=_rules(sorted(narrowed)),
            )
        )
    if opened := _opened_topics(target, mirror, deadline):
        message = f"the added ACLs also cover these topics of the target, which are no copies: {join_names(opened, 10)}"
        advice = "to narrow the ACLs, run the mirror again before the failover, as a user who may describe these topics"
        warnings.append(warning("failover-opens-topics", message, advice, topics=opened))
    return warnings


def _kept_acl_warnings(
    source: Cluster | None, target: Cluster, mirror: FoundMirror, deadline: Deadline
) -> list[Consequence]:
    (_, definition, control), warnings = mirror, []
    if doubtful := possible_substitutes(control):
        warnings.append(
            warning(
                "target-acls-stay",
                "these ACLs stay, although an earlier release may have derived them from wider ACLs: "
                f"{_named(doubtful)}; after the failover, remove those that the source lacks with "
                f"{Command('acl revoke')} on the target",
                acls=_rules(doubtful),
            )
        )
    if source is not None:
        warnings += _more_open_warnings(source, target, mirror, deadline)
    if source is not None and definition.reverses is not None:
        topics = plan_topics(source, target, definition, deadline, control)
        if surplus := surplus_acls(source, target, topics, control, deadline):
            warnings.append(
                warning(
                    "target-acls-stay",
                    f"the target cluster's ACLs grant rights that the source cluster's do not: {_named(surplus)}; if a "
                    f"right was revoked since the last failover, remove it on the target with {Command('acl revoke')}",
                    acls=_rules(surplus),
                )
            )
    return warnings


def _more_open_warnings(source: Cluster, target: Cluster, mirror: FoundMirror, deadline: Deadline) -> list[Consequence]:
    """Return the harm of the target's own patterns that open copies to users whom the source refuses."""
    definition, is_open = mirror.definition, not denies_without_acl(source, deadline)
    originals = AclIndex(read_acls(source, "source", deadline), allow_without_acl=is_open)
    final = read_acls(target, "target", deadline) | failover_acls(mirror.control)
    topics = (topic for topic in stored_topics(mirror.control) if is_selected(definition, topic))
    if not (
        opened := opened_by_patterns(originals, final, {topic: definition.target_topic(topic) for topic in topics})
    ):
        return []
    advice = (
        f"first revoke these ACLs on the target, or override them with {Command('acl grant --deny-principal USER')}"
    )
    return [warning("copy-more-open", opening_sentence(opened), advice, topics=sorted(opened))]


def _opened_topics(target: Cluster, mirror: FoundMirror, deadline: Deadline) -> list[str]:
    """Return the target's own topics that a held-back ALLOW covers, because the mirror has not seen them."""
    name, definition, control = mirror
    allows = AclIndex(acl for acl in held_back_acls(target, definition, deadline) if not is_deny(acl))
    written = {*map(definition.target_topic, stored_topics(control)), *mirror_maker_topics(definition.source_alias)}
    return sorted(
        topic
        for topic in {topic.name for topic in target.refresh(deadline, None).topics} - written
        if allows.covers(AclResource.TOPIC, topic) and not customary_format(topic)
        if not is_never_copied(topic) or mirror_of_topic(topic) not in (None, name)
    )


def _rules(acls: Iterable[AccessControlEntry]) -> list[str]:
    return [str(rule_of(acl)) for acl in acls]


def _named(acls: Iterable[AccessControlEntry]) -> str:
    return join_names(_rules(acls), _MAX_NAMED_ACLS)


def planned_operations(session: Session, operations: Sequence[Operation]) -> list[Plan]:
    """The plans that have steps."""
    if not operations:
        return []
    snapshot = observe(session, merged([operation.wants() for operation in operations]))
    return [plan for operation in operations if (plan := operation.plan(snapshot)).steps]


def settings_plans(session: Session, by_topic: Mapping[str, Mapping[str, str]]) -> list[Plan]:
    """One step for all topics that get the same settings. The mirror has applied the retention all along, so that step
    is no lowering of a limit; `released_retention_consequences` reports what the brokers then delete."""
    alike: dict[tuple[tuple[str, str], ...], list[Entity]] = {}
    for topic, settings in by_topic.items():
        alike.setdefault(tuple(sorted(settings.items())), []).append(Entity("topic", topic))
    operations = [ChangeSettings(first, dict(settings), tuple(more)) for settings, (first, *more) in alike.items()]
    return [
        plan._replace(steps=(_release_step(plan),), notes=(), consequences=())
        for plan in planned_operations(session, operations)
    ]


def _release_step(plan: Plan) -> Step:
    topics = [change.resource.name for change in plan.changes]
    named = f"{'topic' if len(topics) == 1 else 'topics'} {join_names(topics)}"
    sentence = f"apply to {named} on the target cluster the source topic settings that the mirror has held back"
    return plan.steps[0]._replace(sentence=sentence, arguments={**plan.steps[0].arguments, ENFORCED_BEFORE: True})


def acl_plans(session: Session, definition: MirrorDefinition) -> list[Plan]:
    """Plan the DENYs, the ALLOWs and the removal of substitutes. The step of the ALLOWs is also about the DENYs, so it
    is skipped if a DENY fails. The removal is disruptive, and so is skipped after any failure."""
    added, replaced = failover_changes(session.cluster, definition, session.deadline)
    rules = list(map(rule_of, added))
    parts = [tuple(rule for rule in rules if rule.permission == permission) for permission in ("deny", "allow")]
    plans = planned_operations(session, [Grant(part) for part in parts if part])
    if len(plans) == 2:
        [deny], [allow] = plans[0].steps, plans[1].steps
        plans[1] = plans[1]._replace(steps=(allow._replace(about=(*allow.about, *deny.about)),))
    for plan in planned_operations(session, [RevokeRules(tuple(map(rule_of, replaced)))] if replaced else []):
        sentence = f"remove {counted(len(plan.changes), 'ACL')} that the mirror had added in place of wider ACLs"
        plans.append(plan._replace(steps=(plan.steps[0]._replace(sentence=sentence),)))
    return plans
