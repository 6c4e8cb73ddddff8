"""The forms that create a topic and that trigger a compaction."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.units import duration_text
from logctl.tui.forms.fields import (
    ANY_COMMA,
    FieldKind,
    FieldProblem,
    FieldValues,
    FormField,
    pairs_of,
    text_or_none,
    texts_of,
)
from logctl.tui.forms.form import HandMadeForm, first_empty, require
from logctl.tui.forms.tasks import Arguments, FormRequest, change_request
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session

_RETENTION: Final = "retention.ms"
_POLICY: Final = "cleanup.policy"
FOREVER: Final = "forever"
POLICIES: Final = {"": "default", "delete": "delete", "compact": "compact", "compact,delete": "both"}
_RETENTION_UNITS_MS: Final = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
_DEFAULT_NOUNS: Final = {"partitions": "partition count", "replication_factor": "replication factor"}


def broker_defaults(session: Session) -> dict[str, str]:
    """What a new topic gets, by the name of its field, as far as a broker reports it. Raises LogctlError."""
    from logctl.client.admin.configs import Entity, describe_settings

    cluster = session.cluster
    cluster.refresh(session.deadline, ())
    configs = describe_settings(cluster, Entity("broker", str(min(cluster.brokers))), session.deadline)
    settings = {config.name: config.value for config in configs if config.value is not None}
    spans_ms = [int(settings[name]) * unit_ms for name, unit_ms in _RETENTION_UNITS_MS.items() if name in settings]
    found = {
        "partitions": settings.get("num.partitions"),
        "replication_factor": settings.get("default.replication.factor"),
        "retention": _retention_text(spans_ms[0]) if spans_ms else None,
        "policy": settings.get("log.cleanup.policy"),
    }
    return {name: value for name, value in found.items() if value is not None}


def _retention_text(retention_ms: int) -> str:
    return FOREVER if retention_ms < 0 else duration_text(retention_ms)


def require_unit(retention: str | None) -> None:
    """Raises FieldProblem for a plain number, which the setting would take as milliseconds."""
    if retention and retention.isdecimal():
        raise FieldProblem("retention", f"add a unit to the retention: {retention}d, {retention}h or {retention}ms")


class CreateTopicForm(HandMadeForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        self.title, self.first_field = "New topic", "topics"
        settings = pairs_of(texts_of(given.get("config")))
        policy = settings.pop(_POLICY) if settings.get(_POLICY) in POLICIES else ""
        return {
            "topics": texts_of(given.get("topics")),
            "partitions": text_or_none(given.get("partitions")),
            "replication_factor": text_or_none(given.get("replication_factor")),
            "retention": settings.pop(_RETENTION, None),
            "policy": policy,
            "config": texts_of(settings),
        }

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"defaults": broker_defaults}

    def _default(self, name: str) -> str:
        value = self.facts.get("defaults", {}).get(name)
        about = f"the brokers' default {_DEFAULT_NOUNS.get(name, name)}"
        return about if value is None else f"{value} ({about})"

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        def typed(name: str, label: str, about: str) -> FormField:
            return FormField(name, label, help=about, placeholder=self._default(name))

        cleanup = (
            "The topic's cleanup.policy: 'delete' removes old records, 'compact' keeps each key's newest record. "
            f"Default: {self.facts.get('defaults', {}).get('policy', 'set by the brokers')}."
        )
        return [
            FormField(
                "topics",
                "Name",
                FieldKind.LIST,
                "A topic name has letters, digits, '.', '_' and '-'.",
                "required",
                comma=ANY_COMMA,
            ),
            typed("partitions", "Partitions", "Number of partitions, which limits the active consumers per group."),
            typed("replication_factor", "Replicas", "Copies of each partition, at most one per broker."),
            typed("retention", "Retention", f"How long records are kept: 12h, 7d or {FOREVER}."),
            FormField("policy", "Cleanup", FieldKind.CHOICE, cleanup, options=POLICIES),
            FormField("config", "Settings", FieldKind.PAIRS, "Topic settings.", "name=value", names="topic setting"),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        retention = "-1" if values["retention"] == FOREVER else values["retention"]
        chosen = [f"{name}={value}" for name, value in ((_RETENTION, retention), (_POLICY, values["policy"])) if value]
        counts = {name: values[name] for name in ("partitions", "replication_factor")}
        return change_request(
            "topic create", topics=values["topics"], config=pairs_of([*chosen, *values["config"]]), **counts
        )

    def check(self, values: FieldValues) -> None:
        require(values, "topics", "name the topic")
        if values["retention"] != self.initial["retention"]:
            require_unit(values["retention"])

    def plan_lines(self, session: Session, plan: Plan, width: int) -> list[Line]:
        """The fields show the settings already."""
        return []


class CompactForm(HandMadeForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        values: dict[str, Any] = {name: texts_of(given.get(name)) for name in ("topics", "partition")}
        self.title, self.first_field = "Compact now", first_empty(values, "topics", "partition")
        return values | {"wait": given.get("wait") is not False, "close_segments": bool(given.get("close_segments"))}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        partitions = "Compact only these partitions, such as 0,1."
        return [
            FormField("topics", "Topics", FieldKind.LIST, "The topics to compact.", names="topic", comma=ANY_COMMA),
            FormField("partition", "Partitions", FieldKind.LIST, partitions, "all", comma=ANY_COMMA),
            FormField("wait", "Wait", FieldKind.SWITCH, "Wait until the compaction ends, and report the result."),
            FormField(
                "close_segments", "Close segments", FieldKind.SWITCH, "On Apache Kafka, also compact quiet partitions."
            ),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        return change_request("compact trigger", **values)

    def check(self, values: FieldValues) -> None:
        require(values, "topics", "name a topic")
