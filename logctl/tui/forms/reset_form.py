"""The form that resets the offsets of groups."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.units import time_text
from logctl.admin.listings.wording import counted
from logctl.common.durations import span_ms
from logctl.common.errors import UsageError
from logctl.tui.forms.fields import COMMA_BEFORE_TOPIC, FieldKind, FieldValues, FormField, text_or_none, texts_of
from logctl.tui.forms.form import HandMadeForm, consequence_rows, first_empty, require
from logctl.tui.forms.tasks import Arguments, ChangeTask, FormRequest, change_request
from logctl.tui.widgets.columns import ALERT, MUTED
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

_TARGETS: Final = {
    "to_earliest": "beginning",
    "to_latest": "end",
    "time": "time",
    "to_offset": "offset",
    "shift_by": "shift",
}
_TYPED: Final = {
    "time": FormField(
        "time", "Time", help="Reset offsets to a time, such as 2h ago or 2026-01-31T12:00 (UTC).", placeholder="5m ago"
    ),
    "to_offset": FormField(
        "to_offset", "Offset", help="The group's new offset in every partition.", placeholder="number"
    ),
    "shift_by": FormField(
        "shift_by",
        "Shift by",
        help="Number of records to skip in every partition; a negative number rewinds the group.",
        placeholder="-100",
    ),
}
_REMOVAL_HELP: Final = "Remove the group's members before resetting its offsets; they rejoin at the new offsets."


class ResetForm(HandMadeForm):
    effect_interval_s = 3.0

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        groups = texts_of(given.get("groups"))
        values: dict[str, Any] = {
            "groups": groups,
            "topic": texts_of(given.get("topic")),
            "time": text_or_none(given.get("to_datetime") or given.get("by_duration")),
            "to_offset": text_or_none(given.get("to_offset")),
            "remove_members": given.get("remove_members") is True,
            "shift_by": text_or_none(given.get("shift_by")),
        }
        values["target"] = next((target for target in _TARGETS if values.get(target, given.get(target))), "to_earliest")
        self.title, self.first_field = "Reset offsets", first_empty(values, "groups", "target")
        return values

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        topics_help = "Topics or partitions whose offsets are reset, such as orders or orders:0,1."
        typed = [field._replace(is_hidden=values["target"] != name) for name, field in _TYPED.items()]
        return [
            FormField("groups", "Group", FieldKind.LIST, "The groups whose offsets are reset.", names="group"),
            FormField(
                "topic",
                "Topics",
                FieldKind.LIST,
                topics_help,
                "all topics of the group",
                {},
                "topic",
                COMMA_BEFORE_TOPIC,
            ),
            FormField("target", "Move to", FieldKind.CHOICE, "The group's offsets after the reset.", options=_TARGETS),
            typed[0]._replace(note=_moment(values["time"])),
            *typed[1:],
            FormField("remove_members", "Remove members", FieldKind.SWITCH, _REMOVAL_HELP),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        target = values["target"]
        value = values.get(target, True)
        if target == "time":
            target = "by_duration" if value and _is_duration(value) else "to_datetime"
        kept = {name: values[name] for name in ("groups", "topic", "remove_members")}
        return change_request("group reset", **kept, all_topics=not values["topic"], **{target: value})

    def check(self, values: FieldValues) -> None:
        require(values, "groups", "name a group")
        if (target := values["target"]) in _TYPED:
            require(values, target, f"enter the {_TARGETS[target]}")

    def effect(self, session: Session, request: FormRequest, width: int) -> list[Line]:
        """Also for a group with members, whose plan would be refused."""
        from logctl.admin.changes.snapshot import observe
        from logctl.admin.groups.consequences import new_offset_consequences
        from logctl.admin.groups.operations import is_live, state_of_group
        from logctl.admin.groups.reset_request import ResetRequest

        assert isinstance(request.task, ChangeTask)
        unresolved = request.task.operation(request.arguments)
        assert isinstance(unresolved, ResetRequest)
        reset = unresolved.resolve(session)
        snapshot = observe(session, reset.wants())
        states = {name: state_of_group(snapshot, name) for name in reset.names}
        live = [name for name, state in states.items() if is_live(state)]
        if unresolved.remove_members or not live:
            return super().effect(session, request, width)
        lines: list[Line] = []
        for name in live:
            members = counted(len((states[name] or {})["members"]), "member")
            lines.append([(f"group {name} has {members}: stop its consumers, or switch on 'Remove members'", ALERT)])
        offsets = {name: reset.wanted(name, state)[0] for name, state in states.items()}
        return lines + consequence_rows(new_offset_consequences(session, offsets), width)


def _is_duration(text: str) -> bool:
    return span_ms(text) is not None


def _moment(text: str | None) -> Line:
    """The time that a typed text means."""
    if not text:
        return ()
    from logctl.admin.groups.reset_request import moment

    try:
        [target] = filter(None, moment(None, text) if _is_duration(text) else moment(text, None))
    except UsageError:
        return ()
    return [(f"{(time_text(target.value) or '')[:19].replace('T', ' ')} UTC", MUTED)]
