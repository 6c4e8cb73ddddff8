"""The forms that change one setting of a resource, and any settings of chosen resources."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.setting_values import readable_value
from logctl.common.amounts import plain_setting
from logctl.common.errors import UsageError
from logctl.security.secrets import looks_secret
from logctl.tui.forms.fields import ANY_COMMA, FieldKind, FieldProblem, FieldValues, FormField, pairs_of, texts_of
from logctl.tui.forms.form import HandMadeForm
from logctl.tui.forms.present_values import present_settings, resources_text
from logctl.tui.forms.tasks import Arguments, FormRequest, change_request
from logctl.tui.widgets.columns import MUTED

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.collect import Item

_ENTITIES: Final = ("topic", "broker", "broker_defaults", "group", "client_metrics", "broker_logger")
_UNITS_HELP: Final = "Durations and sizes take units: 7d, 12h, 512MiB. A plain number is in the setting's own unit."


class SettingForm(HandMadeForm):
    """Several settings, several entities and secrets are left to the generic form."""

    effect_height = 4

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        settings = pairs_of(texts_of(given.get("settings")))
        self._entity = {kind: given[kind] for kind in _ENTITIES if given.get(kind)}
        names = [
            "all brokers" if value is True else f"{kind.replace('_', ' ')} {text}"
            for kind, value in self._entity.items()
            for text in texts_of(value)
        ]
        if len(settings) != 1 or len(names) != 1 or any(map(looks_secret, settings)):
            raise UsageError("the dashboard's setting form changes only one setting of one resource")
        [(self._name, value)] = settings.items()
        self._given = str(value)
        self.title, self.first_field = f"Set {self._name} of {names[0]}", "value"
        return {"value": _with_unit(self._name, self._given) or None}

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"setting": self._read}

    def _read(self, session: Session) -> Item | None:
        from logctl.tui.data.sources import read_rows

        rows = read_rows(session, "config list", everything=True, **self._entity).items
        return next((row for row in rows if row["name"] == self._name), None)

    def _text(self, value: str | None) -> str:
        return readable_value(self._name, value) or value or "empty"

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        note = ""
        if setting := self.facts.get("setting"):
            default = "" if setting["default"] is None else f", default {self._text(setting['default'])}"
            note = f"now {self._text(setting['value'])}{default}"
        return [FormField("value", "Value", help=_UNITS_HELP, note=[(note, MUTED)] if note else (), is_selected=True)]

    def request(self, values: FieldValues) -> FormRequest:
        value = self._given if values["value"] == self.initial["value"] else values["value"] or ""
        return change_request("config set", settings={self._name: value}, **self._entity)


class ResourceSettingsForm(HandMadeForm):
    """Gives topics, brokers or groups the same settings. `offered` has the labels of the settings that get a field of
    their own. An empty field shows the present values, and changes nothing."""

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        kind = next((kind for kind in ("topic", "broker", "group") if given.get(kind)), None)
        if kind is None or "settings" in given:
            raise UsageError("this form starts with topics, brokers or groups, and without settings")
        self._kind, self._names = kind, texts_of(given[kind])
        self._offered: Mapping[str, str] = given.get("offered", {})
        self.title = f"Edit settings of {resources_text(kind, self._names)}"
        self.first_field = next(iter(self._offered), "settings")
        return {}

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"present": partial(present_settings, self._kind, self._names, self._offered)} if self._offered else {}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        present, names = self.facts.get("present", {}), "topic setting" if self._kind == "topic" else "setting"
        reset = "Settings that return to their defaults."
        return [
            *(
                FormField(name, label, help=f"The setting {name}.", placeholder=present.get(name, ""))
                for name, label in self._offered.items()
            ),
            FormField("settings", "Settings", FieldKind.PAIRS, _UNITS_HELP, "name=value", names=names),
            FormField("delete_config", "Reset", FieldKind.LIST, reset, names=names, comma=ANY_COMMA),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        typed = [f"{name}={values[name]}" for name in self._offered if values[name]]
        edits = {"settings": pairs_of([*typed, *values["settings"]]), "delete_config": values["delete_config"]}
        return change_request("config set", **edits, **{self._kind: self._names})

    def check(self, values: FieldValues) -> None:
        if not any(values.values()):
            raise FieldProblem(self.first_field, "type a new value; an empty field stays unchanged")


def _with_unit(name: str, value: str) -> str:
    """'7d' for 604800000 of retention.ms; the value itself where the text with a unit is not exact."""
    text = (readable_value(name, value) or "").replace(".0 ", "").replace(" ", "")
    with suppress(UsageError):
        if text and plain_setting(name, text) == value:
            return text
    return value
