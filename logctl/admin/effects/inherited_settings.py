"""Inherited settings: the topics that a broker's setting reaches, and the values that a plan overrides."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Final

from logctl.admin.changes.config_values import unset_value_term
from logctl.admin.changes.consequence import Consequence, note, notes_only, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.topic_transition import OTHER_TOPICS, TopicState
from logctl.admin.configs.inheritance import BROKER_SETTINGS, inherited
from logctl.admin.contexts.session import Session
from logctl.admin.listings.setting_values import readable_value
from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.configs import Entity, describe_each

_ENTITIES_ASSESSED: Final = 20


def broker_setting_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the topics that inherit each changed setting of a broker, and the hidden topics that may inherit it."""
    heirs: dict[tuple[Entity, str], list[TopicState]] = {}
    for _, topic, source, edited in plan.transitions:
        for name in sorted(edited) if source.kind != "topic" else ():
            heirs.setdefault((source, BROKER_SETTINGS[name]), []).append(topic)
    for (source, name), topics in heirs.items():
        visible = sorted({topic.name for topic in topics if not topic.is_hidden} - {OTHER_TOPICS})
        hidden = {topic.name for topic in topics if topic.is_hidden}
        noun = "visible topic" if hidden else "topic" if visible else "existing topic"
        named = f"{counted(len(visible), noun)}: {join_names(visible, 5)}" if visible else f"no {noun}"
        yield note("setting-inherited", f"{name} of {source} is inherited by {named}", setting=name, topics=visible)
        if hidden:
            names, is_complete = sorted(hidden - {OTHER_TOPICS}), OTHER_TOPICS not in hidden
            amount = counted(len(names), "topic") if is_complete else "an unknown number of topics"
            message = f"{name} of {source} may also reach {amount} whose settings this user cannot read"
            message += f": {join_names(names, 5)}" if names else ""
            advice = "for the effect on all topics, preview the change with a login that may describe their settings"
            yield warning("hidden-topics", message, advice, setting=name, topics=names, complete=is_complete)


@notes_only
def default_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the value that a setting inherits, where the plan overrides that value or returns to it."""
    names: dict[Entity, list[str]] = {}
    for resource, before, after in plan.changes:
        if (
            resource.kind in ("topic", "broker")
            and before
            and after
            and len(names) < plan.list_limit(_ENTITIES_ASSESSED)
        ):
            old, new = before.get("configs", {}), after.get("configs", {})
            if crossing := [name for name, value in new.items() if (value is None) != (old.get(name) is None)]:
                names[Entity(*resource)] = crossing
    described = describe_each(session.cluster, names, session.deadline, {*chain.from_iterable(names.values())})
    defaults = {
        (unset_value_term(entity.kind), config.name, value)
        for entity, configs in described.answers.items()
        for config in configs
        if config.name in names[entity] and not config.sensitive and (value := inherited(config))
    }
    for term, name, value in sorted(defaults):
        message = f"the {term} of {name} is {readable_value(name, value) or value}"
        yield note("setting-default", message, setting=name, value=value)
