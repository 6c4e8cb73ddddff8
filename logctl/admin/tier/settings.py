"""The tier of a topic as a resource of plans: whether the topic uploads, and the retention in effect.

Brokers switch remote.storage.enable off only by deleting the remote records. So the state does not have that setting:
stopping the uploads restores the state from before `tier enable`, and loses nothing.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from logctl.admin.changes.action import action
from logctl.admin.changes.config_values import is_true
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.effect import Effect, StepContext
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, State
from logctl.admin.configs.changes import ConfigArguments, change_settings
from logctl.admin.configs.effects import setting_change, setting_effects
from logctl.admin.configs.inheritance import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.tier.listing import limits_text
from logctl.admin.tier.undo import CONFIGURE, TOTAL_LIMITS, without_lower_retention
from logctl.admin.topics.tier_status import COPY_DISABLE, described_tiers, topic_tier
from logctl.client.admin.configs import Entity, describe_each, topic_configs
from logctl.common.errors import LogctlError
from logctl.tier.names import SWITCH_SETTING, TOPIC_SWITCH

STORES: Final = Resource("tier-stores", "brokers")
AS_TOTAL: Final = "-2"
LOCAL_LIMITS: Final = ("local.retention.ms", "local.retention.bytes")


def tier_of(topic: str) -> Resource:
    return Resource("tier", topic)


def tier_state(values: Mapping[str, str | None]) -> dict[str, Any]:
    """From the values in effect. Local limits have no effect without uploads."""
    uploads = is_true(values.get(TOPIC_SWITCH)) and not is_true(values.get(COPY_DISABLE))
    local = {name: values.get(name) if uploads else AS_TOTAL for name in LOCAL_LIMITS}
    return {"uploads": uploads, "configs": local | {name: values.get(name) for name in TOTAL_LIMITS}}


def observe_tiers(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """`inherited`: the total limits that an undo would return to by removing the topic's own."""
    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline, names)
    wanted = [TOPIC_SWITCH, COPY_DISABLE, *LOCAL_LIMITS, *TOTAL_LIMITS]
    described, failures = topic_configs(cluster, names, deadline, wanted)
    totals = describe_each(cluster, [Entity("topic", name) for name in described], deadline, TOTAL_LIMITS).answers
    states: dict[str, State] = {
        name: {
            **tier_state({one.name: one.value for one in entries}),
            "id": cluster.topic_ids.get(name, b"").hex(),
            "inherited": {one.name: inherited(one) for one in totals.get(Entity("topic", name), ())},
        }
        for name, entries in described.items()
    }
    return ObservedStates(states, failures)


def observe_stores(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """`without`: the brokers that report that they have no store. `problems`: the errors of brokers as a whole."""
    cluster, deadline = session.cluster, session.deadline
    silent: dict[str, LogctlError] = {}
    responses = described_tiers(cluster, (), deadline.at_most(deadline.left_s / 3), silent)
    without = [node for node, response in responses.items() if not response.is_enabled]
    others = [node for node in cluster.brokers if node not in responses and f"broker {node}" not in silent]
    brokers = [Entity("broker", str(node)) for node in others]
    described = describe_each(cluster, brokers, deadline.at_most(deadline.left_s / 3), [SWITCH_SETTING])
    for broker, configs in described.answers.items():
        if not any(is_true(config.value) for config in configs):
            without.append(int(broker.name))
    problems = [f"broker {node}: {one.message}" for node, response in responses.items() for one in response.failures]
    return ObservedStates({STORES.name: {"without": sorted(without), "problems": problems}}, {})


def _tier_effects(arguments: ConfigArguments, context: StepContext) -> Iterator[Effect]:
    """Yield the effects of the settings. Commands for tiers also have the start and the end of uploads confirmed."""
    yield from setting_effects(arguments, context)
    for transition in context.transitions:
        if transition.changes(TOPIC_SWITCH):
            yield Effect(Risk.DISRUPTIVE)
        elif transition.changes(COPY_DISABLE) and is_true(transition.after.setting(COPY_DISABLE)):
            tier = topic_tier(transition.after.name, transition.after.settings)
            yield Effect(
                Risk.DISRUPTIVE,
                warning(
                    "uploads-stop",
                    f"without uploads to remote storage, new records of topic {tier.name} stay on the brokers' disks "
                    f"for the total retention ({limits_text(tier.retention_ms, tier.retention_bytes)})",
                    topic=tier.name,
                ),
            )


@action(CONFIGURE, _tier_effects, setting_change, is_restorable=True, sets_at_once=True)
def configure(session: Session, arguments: ConfigArguments, dry: bool) -> Outcomes:
    """Changes the settings of a topic, with the arguments of `config.change`."""
    outcomes = change_settings(session, arguments, dry)
    return {tier_of(resource.name): error for resource, error in outcomes.items()}


TIER_STORES_KIND: Final = ResourceKind("tier-stores", observe=observe_stores)


TIER_KIND: Final = ResourceKind(
    "tier",
    actions=(configure,),
    observe=observe_tiers,
    changes_topics=True,
    has_wide_consequences=True,
    shown_by="tier status",
    fit_undo=without_lower_retention,
)
