"""Switching tiered storage of a topic on and off: the operations of `tier enable` and `tier disable`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import entries_of, is_true
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step, Undo
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.configs.changes import ChangeSettings, config_arguments
from logctl.admin.configs.inheritance import inherited
from logctl.admin.listings.wording import join_names
from logctl.admin.tier.listing import limits_text
from logctl.admin.tier.settings import AS_TOTAL, LOCAL_LIMITS, STORES, configure, tier_of, tier_state
from logctl.admin.tier.undo import TOTAL_LIMITS
from logctl.admin.topics.tier_status import COPY_DISABLE, topic_tier
from logctl.client.admin.configs import Entity
from logctl.client.names import TEAM_TOPICS, check_name, unknown_topics
from logctl.common.advice import Command
from logctl.common.amounts import size_bytes
from logctl.common.durations import span_ms
from logctl.common.errors import OperationFailed, UsageError
from logctl.tier.names import SWITCH_SETTING, TOPIC_SWITCH

DELETE_ON_DISABLE: Final = "remote.log.delete.on.disable"
OPTIONS: Final = {
    "local.retention.ms": "--local-retention",
    "local.retention.bytes": "--local-size",
    "retention.ms": "--retention",
    "retention.bytes": "--retention-size",
}
_BROKERS_SHOWN: Final = 5
Edits = dict[str, str | None]


def limit_value(setting: str, text: str) -> str:
    """An option's text as the value of its setting. A time needs a unit: a bare 30 would keep 30 ms of records.
    Raises UsageError."""
    if text.strip().lower() in ("unlimited", "-1"):
        return "-1"
    is_time = setting.endswith(".ms")
    value = span_ms(text) if is_time else size_bytes(text)
    if value is None:
        kind, forms = ("a duration with a unit", "12h, 30d") if is_time else ("a size", "512MiB, 10GB")
        hint = f"give {OPTIONS[setting]} a value such as {forms} or unlimited"
        raise UsageError(f"{OPTIONS[setting]}: {text!r} is not {kind}", hint)
    if value >= 1 << 63:
        raise UsageError(f"{OPTIONS[setting]}: {text!r} is too large", "for no retention limit, write `unlimited`")
    if abs(value - round(value)) > 1e-3:
        raise UsageError(f"{OPTIONS[setting]}: {text!r} is not a whole number of {'ms' if is_time else 'bytes'}")
    return str(round(value))


class _TopicSettings:
    """The settings of a topic in a snapshot. Raises the topic's failure, and OperationFailed if it does not exist."""

    def __init__(self, topic: str, snapshot: Snapshot) -> None:
        self.topic, self.entity, self._snapshot = topic, Entity("topic", topic), snapshot._replace(failures={})
        snapshot.raise_failure(topic)
        if self.entity not in snapshot.settings:
            raise unknown_topics([topic], snapshot.names)
        self.configs = {config.name: config for config in snapshot.settings[self.entity]}
        self.values = {name: config.value for name, config in self.configs.items()}
        self.is_tiered = is_true(self.values.get(TOPIC_SWITCH))

    def own(self, name: str) -> str | None:
        return self.values[name] if name in self.configs and self.configs[name].is_set else None

    def after(self, edits: Edits) -> Edits:
        """The values in effect after these edits."""
        resets = {name: inherited(self.configs[name]) for name in edits.keys() & self.configs if edits[name] is None}
        return self.values | edits | resets

    def resets(self, *names: str) -> Edits:
        return {name: None for name in names if self.own(name) is not None}

    def stopping(self) -> Edits:
        """Brokers stop uploads only if the local limits follow the total ones."""
        below = {name: inherited(self.configs[name]) for name in LOCAL_LIMITS if name in self.configs}
        return {COPY_DISABLE: "true"} | {name: None if below[name] in (AS_TOTAL, None) else AS_TOTAL for name in below}

    def plan_of(self, edits: Edits) -> Plan:
        """The plan of `config set` for these edits."""
        return ChangeSettings(self.entity, edits).plan(self._snapshot)

    def note(self, title: str, sentence: str) -> Plan:
        return Plan(title, notes=(sentence,))

    def tier_plan(self, title: str, edits: Edits, step: Step) -> Plan:
        resource = tier_of(self.topic)
        change = Change(resource, tier_state(self.values), tier_state(self.after(edits)))
        step = step._replace(action=configure.name, about=(resource,))
        return Plan(title, (change,), (step,), wants=SnapshotRequest(resources=(resource,)))


def _wants(topic: str) -> SnapshotRequest:
    return SnapshotRequest((topic,), near=True, settings=(Entity("topic", topic),))


class EnableTier(NamedTuple):
    """Upload the closed segments of a topic, or resume that. `limits`: new values of the settings in OPTIONS."""

    topic: str
    limits: Mapping[str, str]

    def check(self) -> None:
        """Raises UsageError."""
        check_name(self.topic)

    def wants(self) -> SnapshotRequest:
        return _wants(self.topic)._replace(resources=(STORES,))

    def plan(self, snapshot: Snapshot) -> Plan:
        title, settings = f"enable tiered storage for topic {self.topic}", _TopicSettings(self.topic, snapshot)
        self._refuse_unfit(settings, snapshot)
        edits: Edits = {TOPIC_SWITCH: "true", **settings.resets(COPY_DISABLE, DELETE_ON_DISABLE), **self.limits}
        after = settings.after(edits)
        self._refuse_local_above_total(after)
        plain = settings.plan_of(edits)
        if not plain.steps:
            given = " with the requested retention" if self.limits else ""
            return settings.note(title, f"topic {self.topic} already uses tiered storage{given}")
        [step] = plain.steps
        assert step.undo is not None
        undo = step.undo._replace(action=configure.name) if settings.is_tiered else self._stop(settings)
        plan = settings.tier_plan(title, edits, step._replace(undo=undo))
        problems = (snapshot.states.get(STORES) or {}).get("problems", ())
        failing = (warning("tier-failing", text) for text in problems[:_BROKERS_SHOWN])
        plan = plan.with_consequences((*plain.consequences, *self._warnings(after), *failing))
        return plan.allowing(*plain.allowed)._replace(summary=(self._summary(after),))

    def _refuse_unfit(self, settings: _TopicSettings, snapshot: Snapshot) -> None:
        if self.topic in snapshot.topics and snapshot.topics[self.topic].internal and self.topic not in TEAM_TOPICS:
            raise OperationFailed(f"topic {self.topic} is an internal topic, and cannot use tiered storage")
        if "compact" in entries_of(settings.values.get("cleanup.policy") or ""):
            raise OperationFailed(
                f"topic {self.topic} is compacted, and a compacted topic cannot use tiered storage",
                "if the topic needs no compaction, run "
                f"{Command(t'config set --topic {self.topic} cleanup.policy=delete')}",
            )
        if without := (snapshot.states.get(STORES) or {}).get("without"):
            names = join_names([str(node) for node in without], _BROKERS_SHOWN)
            brokers = f"broker {names} has" if len(without) == 1 else f"brokers {names} have"
            raise OperationFailed(
                f"topic {self.topic} cannot use tiered storage: {brokers} no remote storage",
                f"start logctl nodes with `--tier URL`; Apache Kafka needs {SWITCH_SETTING}=true and a storage plugin",
            )

    def _refuse_local_above_total(self, after: Edits) -> None:
        for local_name, total_name in zip(LOCAL_LIMITS, TOTAL_LIMITS, strict=True):
            local, total = int(after.get(local_name) or AS_TOTAL), int(after.get(total_name) or -1)
            if total >= 0 and (local == -1 or local > total):
                values = ((local, -1), (total, -1)) if local_name.endswith(".ms") else ((-1, local), (-1, total))
                raise OperationFailed(
                    f"the local retention of topic {self.topic} ({limits_text(*values[0])}) would be above its total "
                    f"retention ({limits_text(*values[1])})",
                    f"give a lower {OPTIONS[local_name]} or a higher {OPTIONS[total_name]}",
                )

    def _stop(self, settings: _TopicSettings) -> Undo:
        """`without_lower_retention` decides at the time of the undo which total limits are restored."""
        totals = {name: settings.own(name) for name in TOTAL_LIMITS if name in self.limits}
        sentence = f"stop the uploads of topic {self.topic} to remote storage, and keep its remote records readable"
        arguments = config_arguments(settings.entity, settings.stopping() | totals)
        return Undo(configure.name, sentence, arguments)

    def _summary(self, after: Edits) -> str:
        tier = topic_tier(self.topic, after)
        local = limits_text(tier.local_retention_ms, tier.local_retention_bytes)
        total = limits_text(tier.retention_ms, tier.retention_bytes)
        deleted = f"records beyond the total retention ({total}) are deleted from the disks and from remote storage"
        return (
            f"topic {self.topic}: closed segments are uploaded to remote storage; the brokers' disks keep "
            f"{'all records' if local == 'unlimited' else f'{local} of each partition, in whole segments'}; "
            f"{'no record is deleted' if total == 'unlimited' else deleted}"
        )

    def _warnings(self, after: Edits) -> Iterator[Consequence]:
        tier = topic_tier(self.topic, after)
        if (tier.local_retention_ms, tier.local_retention_bytes) == (tier.retention_ms, tier.retention_bytes):
            yield warning(
                "tier-frees-nothing",
                f"the local retention of topic {self.topic} equals its total retention, "
                "so uploads to remote storage free no disk space",
                "give --local-retention or --local-size",
                topic=self.topic,
            )


class DisableTier(NamedTuple):
    """Stop the uploads of a topic. `deletes`: also delete its remote segments, so that it is no longer tiered."""

    topic: str
    deletes: bool = False

    def check(self) -> None:
        """Raises UsageError."""
        check_name(self.topic)

    def wants(self) -> SnapshotRequest:
        return _wants(self.topic)

    def plan(self, snapshot: Snapshot) -> Plan:
        title, settings = f"disable tiered storage for topic {self.topic}", _TopicSettings(self.topic, snapshot)
        if not settings.is_tiered:
            return settings.note(title, f"topic {self.topic} does not use tiered storage")
        if self.deletes:
            return self._deletion(title, settings)
        if is_true(settings.values.get(COPY_DISABLE)):
            return settings.note(title, f"the uploads of topic {self.topic} to remote storage are already stopped")
        edits = settings.stopping()
        [step] = settings.plan_of(edits).steps
        assert step.undo is not None
        step = step._replace(undo=step.undo._replace(action=configure.name))
        summary = f"topic {self.topic}: uploads to remote storage stop, and the remote records stay readable"
        return settings.tier_plan(title, edits, step)._replace(summary=(summary,))

    def _deletion(self, title: str, settings: _TopicSettings) -> Plan:
        resets = settings.resets(COPY_DISABLE, *LOCAL_LIMITS)
        edits: Edits = {TOPIC_SWITCH: "false", DELETE_ON_DISABLE: "true", **resets}
        plan = settings.plan_of(edits)
        sentence = f"switch off tiered storage for topic {self.topic}, and delete its remote segments"
        steps = tuple(step._replace(sentence=sentence, undo=None) for step in plan.steps)
        return plan._replace(title=f"{title} and delete its remote records", steps=steps)
