"""The form that changes a topic's partitions, retention and other settings."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.setting_values import readable_value
from logctl.common.errors import UsageError
from logctl.tui.data.sources import TOPICS, read_rows
from logctl.tui.forms.fields import FieldKind, FieldProblem, FieldValues, FormField, pairs_of, text_or_none, texts_of
from logctl.tui.forms.form import HandMadeForm
from logctl.tui.forms.tasks import Arguments, FormRequest, change_request
from logctl.tui.forms.topic_forms import FOREVER, POLICIES, require_unit
from logctl.tui.widgets.columns import MUTED

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_SETTINGS: Final = {
    "retention": "retention.ms", "size": "retention.bytes", "policy": "cleanup.policy",
    "min_isr": "min.insync.replicas",
}  # fmt: skip
"""Field -> the setting that the field changes."""
_NO_LIMIT: Final = {"retention": FOREVER, "size": "unlimited"}
"""The words for -1."""
_TEXTS: Final = ("partitions", "replication_factor", "replica_assignment", "throttle", "per_broker")
_LISTS: Final = ("delete_config", "allow")


def _counts(topic: str, session: Session) -> dict[str, str]:
    row = TOPICS.read(session, ()).by_name.get(topic, {})
    return {name: str(row[name]) for name in ("partitions", "replication_factor") if name in row}


def _settings(topic: str, session: Session) -> dict[str, str]:
    values = {
        row["name"]: row["value"] for row in read_rows(session, "config list", everything=True, topic=[topic]).items
    }
    return {
        field: _NO_LIMIT[field] if value == "-1" else readable_value(name, value) or value
        for field, name in _SETTINGS.items()
        if (value := values.get(name))
    }


class EditTopicForm(HandMadeForm):
    """An empty field shows the present value, and leaves the value unchanged."""

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        if not given.get("topic"):
            raise UsageError("the form that edits a topic needs the topic's name")
        self._topic = str(given["topic"])
        self.title, self.first_field = f"Edit topic {self._topic}", "retention" if "config" in given else "partitions"
        return {
            **{name: text_or_none(given.get(name)) for name in _TEXTS},
            **{name: texts_of(given.get(name)) for name in (*_LISTS, "config")},
        }

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"counts": partial(_counts, self._topic), "settings": partial(_settings, self._topic)}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        present = {**self.facts.get("counts", {}), **self.facts.get("settings", {})}

        def typed(name: str, label: str, about: str) -> FormField:
            return FormField(name, label, help=about, placeholder=f"now {present[name]}" if name in present else "")

        def extra(name: str, label: str, about: str, kind: FieldKind = FieldKind.TEXT) -> FormField:
            return FormField(name, label, kind, about, is_extra=True)

        cleanup = "'delete' removes old records, 'compact' keeps each key's newest record."
        note = [(f"now {present['policy']}", MUTED)] if "policy" in present else []
        return [
            typed("partitions", "Partitions", "The new total. Partitions can be added, but not removed."),
            typed("retention", "Retention", f"How long records are kept: 12h, 7d or {FOREVER}."),
            typed("size", "Size limit", f"How much each partition keeps: 10GiB or {_NO_LIMIT['size']}."),
            FormField("policy", "Cleanup", FieldKind.CHOICE, cleanup, options={**POLICIES, "": "keep"}, note=note),
            typed("min_isr", "Min ISR", "In-sync replicas that a write with acks=all needs."),
            typed("replication_factor", "Replicas", "Copies of each partition. Change this value alone."),
            FormField("config", "Settings", FieldKind.PAIRS, "Other settings.", "name=value", names="topic setting"),
            extra("delete_config", "Reset", "Settings that return to their defaults.", FieldKind.LIST),
            extra("replica_assignment", "Brokers", "Broker ids for the new partitions, such as 1:2,2:3."),
            extra("throttle", "Throttle", "For new replicas: bytes per second (50MiB), auto or none."),
            extra("per_broker", "Per broker", "New replicas that a broker sends or receives at a time."),
            extra("allow", "Allow", "Safety checks that may fail, such as disk or racks.", FieldKind.LIST),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        chosen = [
            f"{name}={-1 if values[field] == _NO_LIMIT.get(field) else values[field]}"
            for field, name in _SETTINGS.items()
            if values[field]
        ]
        others = {name: values[name] for name in (*_TEXTS, *_LISTS)}
        return change_request("topic alter", topic=self._topic, config=pairs_of([*chosen, *values["config"]]), **others)

    def check(self, values: FieldValues) -> None:
        if not any(values.values()):
            raise FieldProblem(self.first_field, "type a new value; an empty field stays unchanged")
        require_unit(values["retention"])
