"""Which of a copy's settings are the operator's, which wait for a decision, and which retention the mirror holds. Pure.

Theory of operation
-------------------
The mirror remembers the values that it left on a copy. Another value was set by an operator, and stays until it is
removed from the topic or `mirror resume --follow` names it. Of a copy without that memory no value counts as the
operator's; that loses nothing, because a change that would delete records waits in either case.

A broker deletes whole segments, and a copy's segments end elsewhere than the source's. So it would delete old records
that the source keeps beside newer ones. The topic therefore has HELD_RETENTION, and the mirror applies the real value,
which it holds back with the timestamp settings. HELD_RETENTION is neither -1 nor the largest number, so that an
operator's unlimited retention is a change that the mirror sees.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.client.admin.configs import HELD_RETENTION, TopicSettings
from logctl.services.mirror.model.topic_settings import (
    RETENTION_BYTES,
    RETENTION_MS,
    WHILE_MIRRORED,
    SettingsPlan,
    deleting_changes,
    expires_by_time,
    is_of_brokers,
    plan_settings,
    same_value,
)

_LOCAL_RETENTION_MS: Final = "local.retention.ms"


class SettingDifference(NamedTuple):
    """A setting's value on the copy and on the source."""

    copy: str
    source: str


class CopySettings(NamedTuple):
    """What the mirror remembers of a copy's settings.

    `left`: the values that were set on the topic after the last round. `writing`: changes that may have been made
    since. `own`: the operator's settings. `waiting`: the source's changes that would delete records. `accepted`: the
    source's values that an operator has accepted, until the next round. `decided`: the ids of the decisions that these
    fields include. `lacks_delete`: the brokers apply retention.ms, because the mirror may not delete records."""

    left: Mapping[str, str] = MappingProxyType({})
    writing: Mapping[str, str] = MappingProxyType({})
    own: Mapping[str, SettingDifference] = MappingProxyType({})
    waiting: Mapping[str, SettingDifference] = MappingProxyType({})
    accepted: Mapping[str, str] = MappingProxyType({})
    decided: tuple[str, ...] = ()
    lacks_delete: bool = False

    def following(self, name: str, value: str) -> CopySettings:
        """Return the memory after the decision that the copy gets the source's `value`."""
        own, waiting = _without(self.own, name), _without(self.waiting, name)
        return self._replace(own=own, waiting=waiting, accepted={**self.accepted, name: value})

    def keeping(self, name: str, difference: SettingDifference) -> CopySettings:
        """Return the memory after the decision that the copy keeps its value."""
        accepted = {other: value for other, value in self.accepted.items() if other != name}
        return self._replace(
            own={**self.own, name: difference}, waiting=_without(self.waiting, name), accepted=accepted
        )

    def is_changed(self, name: str, target: TopicSettings) -> bool:
        """Whether someone else has set the value on the topic since the last round."""
        known = [values[name] for values in (self.left, self.writing) if name in values]
        return name in target.overrides and not any(same_value(target.values.get(name, ""), value) for value in known)


def _without(differences: Mapping[str, SettingDifference], name: str) -> dict[str, SettingDifference]:
    return {other: difference for other, difference in differences.items() if other != name}


def set_values(target: TopicSettings) -> dict[str, str]:
    """Return the values that are set on the topic, of the settings that can follow a source."""
    return {name: value for name, value in target.values.items() if name in target.overrides if not is_of_brokers(name)}


def effective_values(values: Mapping[str, str], held_back: Mapping[str, str]) -> dict[str, str]:
    """Return a copy's values with the retention that the mirror applies."""
    is_held = values.get(RETENTION_MS) == HELD_RETENTION and RETENTION_MS in held_back
    return {**values, RETENTION_MS: held_back[RETENTION_MS]} if is_held else dict(values)


def plan_copy(
    source: TopicSettings,
    target: TopicSettings,
    held_back: Mapping[str, str],
    memory: CopySettings | None,
    *,
    is_new: bool = False,
    is_empty: bool = False,
    may_hold: bool = True,
) -> tuple[SettingsPlan, CopySettings]:
    """Return the plan, and the memory before the plan is carried out. `held_back` and `memory` are those of the last
    round; `memory` is None in a topic's first round. No change waits on a topic without records. `may_hold` is false if
    the target refuses HELD_RETENTION, or the mirror may not delete records."""
    present = effective_values(target.values, held_back)
    own = {} if memory is None else _own_values(source, target, memory, may_hold)
    accepted = {} if memory is None else memory.accepted
    plan = plan_settings(source, target._replace(values=present), is_new=is_new)
    for name in plan.left_out.keys() & accepted.keys():  # a higher max.message.bytes
        plan.changes[name] = source.values[name]
        del plan.left_out[name]
    for name, value in own.items():
        for part in plan:
            part.pop(name, None)
        if name not in target.overrides:
            plan.changes[name] = value
    followed = {name: value for name, value in plan.changes.items() if name not in own}
    waiting = {}
    for name, value in deleting_changes(present, followed).items():
        if not (is_new or is_empty or (name in accepted and same_value(accepted[name], value))):
            waiting[name] = SettingDifference(present[name], plan.changes.pop(name))
        elif memory is None and _is_prepared(target, name):
            own[name] = present[name]
            del plan.changes[name]
    if RETENTION_MS not in own or target.values[RETENTION_MS] == HELD_RETENTION:
        _hold_retention(target, present | plan.changes, plan, may_hold)
    differences = {name: SettingDifference(value, source.values.get(name, "")) for name, value in own.items()}
    return plan, CopySettings(set_values(target), {}, differences, waiting, {}, memory.decided if memory else ())


def _is_prepared(target: TopicSettings, name: str) -> bool:
    """Whether an operator has given the topic this limit before the mirror began."""
    is_limit = name in (RETENTION_MS, RETENTION_BYTES)
    return is_limit and name in target.overrides and target.values[name] != HELD_RETENTION


def _own_values(source: TopicSettings, target: TopicSettings, memory: CopySettings, may_hold: bool) -> dict[str, str]:
    """A change to the value that the mirror would write is the mirror's: another instance may have made it."""
    wanted = {**source.values, **WHILE_MIRRORED}
    is_held = may_hold or target.values.get(RETENTION_MS) == HELD_RETENTION
    if is_held and expires_by_time({**target.values, RETENTION_MS: wanted.get(RETENTION_MS, "-1")}):
        wanted[RETENTION_MS] = HELD_RETENTION
    own = {}
    for name in sorted(wanted.keys() & target.values.keys()):
        if not is_of_brokers(name) and memory.is_changed(name, target):
            if not same_value(target.values[name], wanted[name]):
                own[name] = target.values[name]
        elif name in memory.own and (name in target.overrides or name not in memory.left):
            own[name] = memory.own[name].copy
    return own


def _hold_retention(target: TopicSettings, values: Mapping[str, str], plan: SettingsPlan, may_hold: bool) -> None:
    """`values`: the effective values after the plan."""
    if RETENTION_MS not in target.values or RETENTION_MS in target.read_only:
        return
    is_held = target.values[RETENTION_MS] == HELD_RETENTION
    if may_hold and expires_by_time(values):
        plan.held_back[RETENTION_MS] = values[RETENTION_MS]
        plan.changes[RETENTION_MS] = HELD_RETENTION
        if is_held and RETENTION_MS in target.overrides:
            del plan.changes[RETENTION_MS]
    elif is_held and values[RETENTION_MS] != HELD_RETENTION:
        plan.changes[RETENTION_MS] = values[RETENTION_MS]


def missing_delete_warnings(copies: Collection[str]) -> list[str]:
    """Return one sentence, unless there is no copy whose brokers apply the retention for lack of that right."""
    if not copies:
        return []
    more = f" and {len(copies) - 1:,} more" * (len(copies) > 1)
    return [
        f"the mirror's user lacks Delete on topic {min(copies)}{more} of the target cluster, so the brokers apply "
        f"{RETENTION_MS} there, and may delete records earlier or later than the source; grant Delete to let the "
        "mirror apply the retention"
    ]


def settings_to_release(
    target: TopicSettings, held_back: Mapping[str, str], memory: CopySettings | None
) -> dict[str, str]:
    """Return the held-back settings that a copy gets when its mirror ends. An operator's later change stays."""
    settings = {
        name: value
        for name, value in held_back.items()
        if memory is None or not memory.is_changed(name, target) or target.values[name] == _while_held(name)
    }
    local_ms = int(target.values.get(_LOCAL_RETENTION_MS, "-2"))
    if RETENTION_MS in settings and local_ms > int(settings[RETENTION_MS]):  # a broker refuses that pair
        settings[_LOCAL_RETENTION_MS] = settings[RETENTION_MS]
    return settings


def _while_held(name: str) -> str:
    return HELD_RETENTION if name == RETENTION_MS else WHILE_MIRRORED[name]
