"""The settings and ACLs that a failover applies, as the mirror has last read them from the source."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.access.acl_rules import Rule, word_of
from logctl.admin.access.acls import Grant
from logctl.admin.changes.operation import Operation, Plan
from logctl.admin.changes.snapshot import observe
from logctl.admin.configs.changes import ChangeSettings
from logctl.admin.contexts.session import Session
from logctl.admin.mirrors.partition_progress import running_statuses
from logctl.admin.topics.changes import merged
from logctl.admin.wording import listed
from logctl.client.configs import Entity
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.errors import AccessDenied, OperationFailed
from logctl.mirror.acls import held_back_acls, plan_acls
from logctl.mirror.control import ControlReader, MirrorControl
from logctl.mirror.definition import MirrorDefinition
from logctl.mirror.topic_plan import held_back_settings, plan_topics
from logctl.wire.access_control import AccessControlEntry

_POLL_S: Final = 0.5


def held_back_plans(target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> list[Plan]:
    """Empty if the target has all of them."""
    return [*_settings_plans(target, definition, deadline), *_acl_plans(target, definition, deadline)]


def wait_for_last_changes(session: Session, source: Cluster, definition: MirrorDefinition) -> list[str]:
    """A running mirror reads the source's settings and ACLs only periodically, so it gets half of the timeout to follow
    the latest changes. Returns a warning for changes that it has not followed."""
    target, deadline = session.cluster, session.deadline
    reader, patience = ControlReader(target, definition.name), deadline.at_most(deadline.left_s / 2)
    with session.front_end.waiting() as show:
        while True:
            control = reader.read(deadline)
            try:
                changed = _not_followed(source, target, definition, control, deadline)
            except (AccessDenied, OperationFailed) as error:
                return [f"cannot check whether the target has the source's latest settings and ACLs: {error.message}"]
            if not changed or patience.expired or not running_statuses(control):
                return [f"the mirror has not followed the latest changes of {changed}"] if changed else []
            show(f"waiting until the mirror has followed the latest changes of {changed}")
            patience.pause(_POLL_S)


def _not_followed(
    source: Cluster, target: Cluster, definition: MirrorDefinition, control: MirrorControl, deadline: Deadline
) -> str:
    plan = plan_topics(source, target, definition, deadline, control)
    topics = [
        name
        for name, topic in plan.topics.items()
        if not topic.has_other_records
        if topic.settings.changes or name not in plan.stored or plan.stored[name].held_back != topic.settings.held_back
    ]
    changed = [f"{'topic' if len(topics) == 1 else 'topics'} {listed(topics)}"] if topics else []
    if definition.copies_acls:
        acls = plan_acls(source, target, plan, control, deadline)
        changed += ["the ACLs"] if acls.to_add or acls.to_delete or acls.records else []
    return " and ".join(changed)


def _planned(target: Cluster, operations: Sequence[Operation], deadline: Deadline) -> list[Plan]:
    if not operations:
        return []
    snapshot = observe(target, merged([operation.wants() for operation in operations]), deadline)
    return [plan for operation in operations if (plan := operation.plan(snapshot)).steps]


def _settings_plans(target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> list[Plan]:
    """One step for all topics that get the same settings."""
    alike: dict[tuple[tuple[str, str], ...], list[Entity]] = {}
    for topic, settings in held_back_settings(target, definition, deadline).items():
        alike.setdefault(tuple(sorted(settings.items())), []).append(Entity("topic", topic))
    operations = [ChangeSettings(first, dict(settings), tuple(more)) for settings, (first, *more) in alike.items()]
    return [
        plan._replace(steps=(plan.steps[0]._replace(sentence=_settings_sentence(plan)),))
        for plan in _planned(target, operations, deadline)
    ]


def _settings_sentence(plan: Plan) -> str:
    topics = [change.resource.name for change in plan.changes]
    return f"apply the held-back settings of {'topic' if len(topics) == 1 else 'topics'} {listed(topics)}"


def _acl_plans(target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> list[Plan]:
    """The step of the ALLOW rules is also about the DENY rules, so it is skipped if one of those fails."""
    rules = [_rule(entry) for entry in held_back_acls(target, definition, deadline)]
    parts = [tuple(rule for rule in rules if rule.permission == permission) for permission in ("deny", "allow")]
    plans = _planned(target, [Grant(part) for part in parts if part], deadline)
    if len(plans) == 2:
        [deny], [allow] = plans[0].steps, plans[1].steps
        plans[1] = plans[1]._replace(steps=(allow._replace(about=(*allow.about, *deny.about)),))
    return plans


def _rule(entry: AccessControlEntry) -> Rule:
    resource_type, resource_name, pattern_type, principal, host, operation, permission = entry
    return Rule(
        principal,
        host,
        word_of("resource type", resource_type),
        resource_name,
        word_of("pattern type", pattern_type),
        word_of("operation", operation),
        word_of("permission", permission),
    )
