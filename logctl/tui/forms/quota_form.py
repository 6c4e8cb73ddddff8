"""The form that sets the limits of a quota."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, Final

from logctl.admin.changes.arguments import named_values
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.groups.members import members_of
from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.listings.units import rate_text
from logctl.admin.quotas.quotas import LIMITS, Subject, in_order, limit_text, list_quotas
from logctl.tui.forms.fields import FieldKind, FieldProblem, FieldValues, FormField, text_or_none, texts_of
from logctl.tui.forms.form import HandMadeForm
from logctl.tui.forms.names import DEFAULT_ENTITY
from logctl.tui.forms.tasks import Arguments, FormRequest, change_request
from logctl.tui.widgets.columns import ACCENT, MUTED
from logctl.tui.widgets.styled import Line

_CONNECTIONS: Final = "connection_creation_rate"
_CLIENT_IDS: Final = "quota client"
"""The names that complete the client id."""
LIMIT_LABELS: Final = {
    "producer_byte_rate": "Produce",
    "consumer_byte_rate": "Consume",
    "request_percentage": "Request time",
    "controller_mutation_rate": "Mutations",
    _CONNECTIONS: "Connections",
}
_EXAMPLES: Final = {"bytes": "10MiB", "percent": "200%"}
_ENTITIES: Final = {"user": ("User", "user"), "client": ("Client id", "client-id"), "ip": ("IP address", "ip")}
"""Argument -> label, and the type of the entity."""


def _quotas(session: Session) -> dict[Subject, dict[str, float]]:
    return {quota.subject: quota.limits for quota in list_quotas(session.cluster, session.deadline)}


def _client_ids(kind: str, name: str, session: Session) -> list[str]:
    """Return the client ids of a group's members, or of the members that read a topic."""
    if kind == "group":
        members = list(members_of(session.cluster, name, session.deadline) or ())
    else:
        by_group = GroupPositions(session, [name]).of_topic(name).values()
        members = [member for partitions in by_group for entry in partitions for member in entry.members]
    return sorted({member.client_id for member in members})


class QuotaForm(HandMadeForm):
    """Emptying a limit that the form was opened with removes that limit. Kafka has no quotas of topics and groups: a
    form that is given a `topic` or a `group` offers the client ids of its consumers. `rates` has a selected client's
    present use of each limit."""

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        self._given_limits = named_values(texts_of(given.get("limits")))
        self._origin = next(((kind, texts_of(given[kind])[0]) for kind in ("group", "topic") if given.get(kind)), None)
        values: dict[str, Any] = {
            name: DEFAULT_ENTITY if given.get(f"{name}_defaults") else text_or_none(given.get(name))
            for name in _ENTITIES
        }
        values["of"] = "clients" if values["ip"] is None else "ip"
        has_entity = any(values[name] is not None for name in _ENTITIES)
        self.title = "Edit quota" if self._given_limits else "New quota"
        self.first_field = next(iter(self._given_limits or self._limits(values))) if has_entity else "user"
        self._rates: Mapping[str, float | None] = given.get("rates") or {}
        if self._rates:
            self.title, self.first_field = "Limit a client", max(self._rates, key=lambda key: self._rates[key] or 0)
        if self._origin and not has_entity:
            self.title, self.first_field = f"New quota for clients of {' '.join(self._origin)}", "client"
        return values | {name: self._given_limits.get(name) for name in LIMIT_LABELS}

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"quotas": _quotas} | ({_CLIENT_IDS: partial(_client_ids, *self._origin)} if self._origin else {})

    def _consumers_note(self) -> Line:
        if _CLIENT_IDS not in self.facts or not self._origin:
            return []
        client_ids = self.facts[_CLIENT_IDS]
        return [(f"{len(client_ids):,} running, listed below" if client_ids else "no consumer is running", MUTED)]

    def _entity(self, values: FieldValues) -> dict[str, Any]:
        return {name: values[name] for name in _ENTITIES if (name == "ip") == (values["of"] == "ip")}

    def _limits(self, values: FieldValues) -> list[str]:
        return [name for name in LIMIT_LABELS if (name == _CONNECTIONS) == (values["of"] == "ip")]

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        entity, limits = self._entity(values), self._limits(values)
        parts = [
            (_ENTITIES[name][1], None if text == DEFAULT_ENTITY else text) for name, text in entity.items() if text
        ]
        current = self.facts.get("quotas", {}).get(Subject(in_order(parts)), {})
        kinds = {"clients": "user or client id quota", "ip": "IP address quota"}
        about = "The quota's entity type. IP quotas limit only the connection rate."
        fields = [FormField("of", "Quota type", FieldKind.CHOICE, about, "", kinds)]
        for name, (label, _) in _ENTITIES.items():
            about = f"{label} that the quota applies to; {DEFAULT_ENTITY} means each one without its own quota."
            fields.append(
                FormField(
                    name,
                    label,
                    help=about,
                    placeholder="address" if name == "ip" else "any",
                    names=f"quota {name}",
                    note=self._consumers_note() if name == "client" else [],
                    is_hidden=name not in entity,
                )
            )
        for name, label in LIMIT_LABELS.items():
            limit = LIMITS[name]
            about = f"{limit.meaning[0].upper()}{limit.meaning[1:]}, {limit.each}: {_EXAMPLES.get(limit.unit, '5')}."
            note = [(f"now {limit_text(name, current[name])}", MUTED)] if name in current else []
            if rate := self._rates.get(name):
                note.append((f"{', ' if note else ''}uses {rate_text(rate)}", MUTED))
            empty = "remove" if name in self._given_limits else "unchanged" if name in current else "no limit"
            fields.append(
                FormField(name, label, help=about, placeholder=empty, note=note, is_hidden=name not in limits)
            )
        return fields

    def _removed(self, values: FieldValues) -> tuple[str, ...]:
        return tuple(name for name in self._limits(values) if name in self._given_limits and values[name] is None)

    def request(self, values: FieldValues) -> FormRequest:
        entity = self._entity(values)
        defaults = {f"{name}_defaults": True for name, text in entity.items() if text == DEFAULT_ENTITY}
        named = {name: text for name, text in entity.items() if text != DEFAULT_ENTITY}
        removed = self._removed(values)
        limits = {name: values[name] for name in self._limits(values) if values[name] is not None}
        if removed and limits.items() <= self._given_limits.items():
            return change_request("quota unset", limits=removed, **named, **defaults)
        return change_request("quota set", limits=limits | dict.fromkeys(removed, "none"), **named, **defaults)

    def check(self, values: FieldValues) -> None:
        entity, limits = self._entity(values), self._limits(values)
        if all(text is None for text in entity.values()):
            raise FieldProblem(
                next(iter(entity)), "name the quota's IP address" if "ip" in entity else "name a user or a client id"
            )
        if not self._removed(values) and all(values[name] is None for name in limits):
            raise FieldProblem(limits[0], "enter a limit")

    def plan_lines(self, session: Session, plan: Plan, width: int) -> list[Line]:
        def text(name: str, value: float | None) -> str:
            return "no limit" if value is None else limit_text(name, value)

        [(_, before, after)] = plan.changes
        old, new = ((state or {}).get("limits", {}) for state in (before, after))
        return [
            [
                (f"{LIMIT_LABELS[name].lower()}: {text(name, old.get(name))} → ", ""),
                (text(name, value), ACCENT),
                (f" {LIMITS[name].each}", MUTED),
            ]
            for name, value in new.items()
            if value != old.get(name)
        ]
