"""The share groups that cannot write dead letters after a plan, whichever part of their setup the plan changes."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from logctl.admin.changes.config_values import is_true
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.dead_letters import (
    COPY_SETTING,
    CREATE_SETTING,
    ENABLE_SETTING,
    FEATURE,
    FEATURE_LEVEL,
    POLICY_SETTING,
    PREFIX_SETTING,
    TOPIC_SETTING,
    DeadLetterSetup,
    DeadLetterTopic,
    compacts,
    read_setup,
    topic_states,
)
from logctl.admin.groups.groups import GroupSelection, served_groups
from logctl.admin.listings.wording import with_noun
from logctl.client.admin.configs import existing, group_values
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.offsets import fetch_share_starts
from logctl.client.connection.link import NotOffered
from logctl.client.coordinators import Coordinators
from logctl.common.errors import AccessDenied, LogctlError

DEAD_LETTERS_DROPPED: Final = "dead-letters-dropped"


class _PlannedSetup:
    """What a plan changes of the setup. `groups`: the new dead-letter topics; `enabled` and `compacted`: by topic;
    `copying`: by group."""

    def __init__(self, plan: Plan) -> None:
        self.groups: dict[str, str | None] = {}
        self.enabled: dict[str, bool] = {}
        self.compacted: dict[str, bool] = {}
        self.copying: dict[str, bool] = {}
        self.created: set[str] = set()
        self.deleted: set[str] = set()
        self.broker: dict[str, str] = {}
        self.has_feature: bool | None = None
        for (kind, name), before, after in plan.changes:
            old: dict[str, Any] = (before or {}).get("configs") or {}
            new: dict[str, Any] = (after or {}).get("configs") or {}
            if kind == "group" and COPY_SETTING in new:
                self.copying[name] = is_true(new[COPY_SETTING])
            if kind == "topic" and (before is None or old.get(POLICY_SETTING) != new.get(POLICY_SETTING)):
                self.compacted[name] = compacts(new.get(POLICY_SETTING))
            if kind == "group" and TOPIC_SETTING in new:
                self.groups[name] = new[TOPIC_SETTING]
            elif kind == "topic" and after is None:
                self.deleted.add(name)
                self.enabled.pop(name, None)
            elif kind == "topic" and (before is None or old.get(ENABLE_SETTING) != new.get(ENABLE_SETTING)):
                self.enabled[name] = is_true(new.get(ENABLE_SETTING))
                if before is None:
                    self.created.add(name)
            elif kind in ("broker", "all"):
                self.broker |= {key: new[key] for key in (PREFIX_SETTING, CREATE_SETTING) if new.get(key) is not None}
                if is_true(old.get(CREATE_SETTING)) and new.get(CREATE_SETTING) is None:
                    self.broker[CREATE_SETTING] = "false"
            elif kind == "feature" and name == FEATURE and after:
                self.has_feature = after.get("level", 0) >= FEATURE_LEVEL

    def may_harm_other_groups(self, session: Session) -> bool:
        if self.has_feature is False or self.broker or not all(self.copying.values()):
            return True
        unfit = {name for name, is_on in self.enabled.items() if not is_on} | _switched((), self.compacted)
        topics = self.deleted | unfit - self.created
        return bool(topics) and any(topic_states(session.cluster, topics, session.deadline)[0].values())

    def applied(self, setup: DeadLetterSetup) -> DeadLetterSetup:
        kept = {topic: is_enabled for topic, is_enabled in setup.enabled.items() if topic not in self.deleted}
        has_feature = setup.has_feature if self.has_feature is None else self.has_feature
        compacted, copying = _switched(setup.compacted, self.compacted), _switched(setup.copying, self.copying)
        return DeadLetterSetup(
            has_feature, {**kept, **self.enabled}, {**setup.broker, **self.broker}, compacted, copying
        )


def _switched(names: Collection[str], changes: Mapping[str, bool]) -> frozenset[str]:
    """Return the names for which a property holds after the changes."""
    return frozenset(name for name in (*names, *changes) if changes.get(name, True))


def dead_letter_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield each dead-letter topic that the plan names although it cannot work, or that stops working."""
    planned = _PlannedSetup(plan)
    present = _present_topics(session) if planned.may_harm_other_groups(session) else {}
    topics = {group: topic for group, topic in {**present, **planned.groups}.items() if topic}
    if not topics:
        return
    before = read_setup(session.cluster, topics, session.deadline)
    after = planned.applied(before)
    inputs = _topics_read(session, [group for group in planned.groups if group in topics])
    faulty: dict[DeadLetterTopic, list[str]] = {}
    for group, topic in sorted(topics.items()):
        old, new = before.checked(group, topic), after.checked(group, topic)
        new = new and new.for_reader_of(inputs.get(group, ()))
        if new and new.fault and (group in planned.groups or not (old and old.fault)):
            faulty.setdefault(new, []).append(group)
    for checked, groups in faulty.items():
        detail, hint = checked.explained()
        effect = "archive rejected and exhausted records without dead letters"
        if checked.fault == "read-by-group":
            effect = "get each dead letter as a new record, which may fail again without end"
        subject = with_noun("group", groups, 5)
        message = f"{subject} will {effect}: after this change, {detail}"
        is_named = any(group in planned.groups for group in groups)
        advice = (
            hint
            if is_named or checked.fault == "compacted"
            else f"first change or unset {TOPIC_SETTING} with `config set` or `config unset`"
        )
        yield warning(DEAD_LETTERS_DROPPED, message, advice, groups=groups, topic=checked.name, fault=checked.fault)


def _topics_read(session: Session, groups: list[str]) -> Mapping[str, Collection[str]]:
    """Return the topics in which each share group has state, as far as the cluster reports them."""
    try:
        return fetch_share_starts(Coordinators(session.cluster), groups, session.deadline).found if groups else {}
    except LogctlError:
        return {}


def _present_topics(session: Session) -> dict[str, str]:
    """Return the dead-letter topics by group, also of groups without a first member if the user may list them."""
    cluster, deadline = session.cluster, session.deadline
    try:
        groups = [entity.name for entity in existing(cluster, "group", deadline)]
    except NotOffered:
        return {}
    except AccessDenied:
        served = served_groups(cluster, GroupSelection(), deadline)
        groups = [group.name for group in served.groups if group.kind.lower() == SHARE]
    return group_values(cluster, groups, TOPIC_SETTING, deadline)
