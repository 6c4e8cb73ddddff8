"""The form that changes the partitions, retention and other settings of topics."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import UsageError
from logctl.tui.data.sources import TOPICS
from logctl.tui.forms.fields import FieldKind, FieldProblem, FieldValues, FormField, pairs_of, text_or_none, texts_of
from logctl.tui.forms.form import HandMadeForm
from logctl.tui.forms.present_values import NO_LIMIT, UNREAD, present_settings, present_text, resources_text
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
_TEXTS: Final = ("partitions", "replication_factor", "replica_assignment", "throttle", "per_broker")
_LISTS: Final = ("delete_config", "allow")


def _counts(topics: Sequence[str], session: Session) -> dict[str, str]:
    rows = TOPICS.read(session, ()).by_name
    return {
        name: present_text("topic", (str(rows.get(topic, {}).get(name, UNREAD)) for topic in topics))
        for name in ("partitions", "replication_factor")
    }


def _settings(topics: Sequence[str], session: Session) -> dict[str, str]:
    texts = present_settings("topic", topics, _SETTINGS.values(), session)
    return {field: texts[name] for field, name in _SETTINGS.items()}


class EditTopicForm(HandMadeForm):
    """An empty field shows the present values, and leaves the value of each topic unchanged."""

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        if not given.get("topic"):
            raise UsageError("the form that edits a topic needs the topic's name")
        self._topics = texts_of(given["topic"])
        self.title = f"Edit {resources_text('topic', self._topics)}"
        self.first_field = "retention" if "config" in given else "partitions"
        return {
            **{name: text_or_none(given.get(name)) for name in _TEXTS},
            **{name: texts_of(given.get(name)) for name in (*_LISTS, "config")},
        }

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"counts": partial(_counts, self._topics), "settings": partial(_settings, self._topics)}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        present = {**self.facts.get("counts", {}), **self.facts.get("settings", {})}

        def typed(name: str, label: str, about: str) -> FormField:
            return FormField(name, label, help=about, placeholder=present.get(name, ""))

        def extra(name: str, label: str, about: str, kind: FieldKind = FieldKind.TEXT) -> FormField:
            return FormField(name, label, kind, about, is_extra=True)

        cleanup = "'delete' removes old records, 'compact' keeps each key's newest record."
        policy, _, differing = present.get("policy", "").partition(": ")
        note = [(policy, MUTED)] if policy else []
        if differing:  # the options leave no room for the values
            cleanup += f" Now: {differing}."
        return [
            typed("partitions", "Partitions", "The new total. Partitions can be added, but not removed."),
            typed("retention", "Retention", f"How long records are kept: 12h, 7d or {FOREVER}."),
            typed("size", "Size limit", f"How much each partition keeps: 10GiB or {NO_LIMIT['retention.bytes']}."),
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
            f"{name}={-1 if values[field] == NO_LIMIT.get(name) else values[field]}"
            for field, name in _SETTINGS.items()
            if values[field]
        ]
        others = {name: values[name] for name in (*_TEXTS, *_LISTS)}
        return change_request(
            "topic alter", topic=self._topics, config=pairs_of([*chosen, *values["config"]]), **others
        )

    def check(self, values: FieldValues) -> None:
        if not any(values.values()):
            raise FieldProblem(self.first_field, "type a new value; an empty field stays unchanged")
        require_unit(values["retention"])
