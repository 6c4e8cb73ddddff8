"""The forms that create a topic and that trigger a compaction."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.wording import counted
from logctl.common.errors import LogctlError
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
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING
from logctl.tui.widgets.styled import Line, bar

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_RETENTION: Final = "retention.ms"
_POLICY: Final = "cleanup.policy"
FOREVER: Final = "forever"
POLICIES: Final = {"": "default", "delete": "delete", "compact": "compact", "compact,delete": "both"}
_RETENTION_UNITS_MS: Final = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
_DEFAULT_NOUNS: Final = {"partitions": "partition count", "replication_factor": "replication factor"}
_BAR_CELLS: Final = 12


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
        "min_isr": settings.get("min.insync.replicas"),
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

    def effect(self, session: Session, request: FormRequest, width: int) -> list[Line]:
        from logctl.common.amounts import plain_setting

        warnings = [line for line in super().effect(session, request, width) if line[0][1] == WARNING]
        given, defaults = request.arguments, dict[str, str]()
        with suppress(LogctlError):  # a user may create topics without the right to read the brokers' settings
            defaults = self.facts.get("defaults") or broker_defaults(session)
        config, brokers = given.get("config", {}), len(session.cluster.brokers)
        partitions, replicas = (given.get(name) or defaults.get(name) for name in ("partitions", "replication_factor"))
        retention = plain_setting(_RETENTION, config.get(_RETENTION, ""))
        if retention and not retention.removeprefix("-").isdecimal():
            return [[(f"{retention!r} is not a duration: write 12h, 7d or {FOREVER}", ALERT)]]
        parts = [
            counted(int(count), noun) for count, noun in ((partitions, "partition"), (replicas, "replica")) if count
        ]
        kept = _retention_text(int(retention)) if retention else defaults.get("retention")
        parts += _kept_records(config.get(_POLICY) or defaults.get("policy", ""), kept)
        min_isr = str(config.get("min.insync.replicas") or defaults.get("min_isr", "1"))
        if replicas and int(replicas) > brokers:
            problem = f"replication factor {replicas} exceeds the cluster's {counted(brokers, 'running broker')}"
            warnings.insert(0, [(problem, ALERT)])
        elif replicas and int(replicas) == 1 < brokers:
            warnings.append([("with one replica, a partition is offline while its broker is down", WARNING)])
        elif replicas and min_isr.isdecimal() and 1 < int(replicas) <= int(min_isr):
            warnings.append([(f"min.insync.replicas={min_isr}: acks=all writes stop if a broker is down", WARNING)])
        summary = f"new topic: {', '.join(parts)}" if parts else "the topic uses the brokers' defaults"
        return [[(summary, GOOD)], *warnings]


def _kept_records(policy: str, retention: str | None) -> list[str]:
    span = "" if retention is None else f" {FOREVER}" if retention == FOREVER else f" for {retention}"
    if "compact" in policy:
        limit = span if retention in (None, FOREVER) else f" until it is {retention} old"
        return [f"keeps each key's newest record{limit if 'delete' in policy else ''}"]
    return [f"keeps records{span}"] if span else []


class CompactForm(HandMadeForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        values: dict[str, Any] = {name: texts_of(given.get(name)) for name in ("topics", "partition")}
        self.title, self.first_field = "Compact now", first_empty(values, "topics", "partition")
        return values | {"wait": given.get("wait") is not False}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        partitions = "Compact only these partitions, such as 0,1."
        return [
            FormField("topics", "Topics", FieldKind.LIST, "The topics to compact.", names="topic", comma=ANY_COMMA),
            FormField("partition", "Partitions", FieldKind.LIST, partitions, "all", comma=ANY_COMMA),
            FormField("wait", "Wait", FieldKind.SWITCH, "Wait until the compaction ends, and report the result."),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        return change_request("compact trigger", **values)

    def check(self, values: FieldValues) -> None:
        require(values, "topics", "name a topic")

    def effect(self, session: Session, request: FormRequest, width: int) -> list[Line]:
        from logctl.tui.data.sources import read_rows

        warnings = [line for line in super().effect(session, request, width) if line[0][1] == WARNING]
        numbers = set(map(int, request.arguments.get("partition", ())))
        rows = read_rows(session, "compact status", topics=request.arguments["topics"]).items
        rows = list({row["name"]: row for row in rows if not numbers or row["partition"] in numbers}.values())
        size, dirty, held = (
            sum(row[name] or 0 for row in rows) for name in ("size_bytes", "dirty_bytes", "held_bytes")
        )
        summary = f"this change will compact {counted(len(rows), 'partition')}, {size_text(size)} in total"
        lines: list[Line] = [[(summary, "")]]
        if all(row["dirty_bytes"] is None for row in rows):
            return [*lines, [("the cluster does not report how much data is uncompacted", MUTED)], *warnings]
        share = min(1.0, (dirty + held) / size) if size else 0.0
        uncompacted = f" partition data not compacted yet: {share:.0%} ({size_text(dirty + held)})"
        lines.append([*bar(share, _BAR_CELLS, WARNING), (uncompacted, "")])
        if reasons := sorted({row["held_by"] for row in rows if row["held_by"] not in (None, "", "active segment")}):
            lines.append([(f"some records cannot be compacted yet because of {' and '.join(reasons)}", WARNING)])
        return [*lines, *warnings]
