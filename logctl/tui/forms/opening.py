"""Opens the form or the preview of a change or a playbook."""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.tui.forms.form import FormModel, HandMadeForm
from logctl.tui.forms.generic_form import GenericForm
from logctl.tui.forms.tasks import Arguments, ChangeTask, FormRequest, FormTask, PlaybookTask

if TYPE_CHECKING:
    from logctl.admin.changes.registry import RegisteredChange
    from logctl.admin.playbooks.model import Playbook
    from logctl.tui.app import DashboardApp

HAND_MADE: Final = {
    "group reset": "reset_form:ResetForm",
    "topic create": "topic_forms:CreateTopicForm",
    "topic alter": "topic_edit_form:EditTopicForm",
    "compact trigger": "topic_forms:CompactForm",
    "reassign move": "move_forms:MoveForm",
    "reassign execute": "move_forms:TopicMoveForm move_forms:RebalanceForm",
    **dict.fromkeys(("node drain", "node decommission", "node restart"), "move_forms:NodeForm"),
    "config set": "setting_form:SettingForm",
    "quota set": "quota_form:QuotaForm",
    **dict.fromkeys(("acl grant", "acl preset consumer", "acl preset producer"), "acl_form:AclForm"),
}
"""The name of a change -> module and class of its form, or of its forms in the order in which they are tried."""


def open_form(app: DashboardApp, change: RegisteredChange, arguments: Arguments) -> None:
    _open(app, ChangeTask(change), form_of(change, arguments))


def open_playbook(app: DashboardApp, playbook: Playbook) -> None:
    task = PlaybookTask(playbook)
    _open(app, task, GenericForm(task, {}))


def review(app: DashboardApp, change: RegisteredChange, arguments: Arguments) -> None:
    """Skip the form. Raises LogctlError for wrong arguments."""
    edit = (lambda: open_form(app, change, arguments)) if change.fields else None
    FormRequest(ChangeTask(change), arguments).starter(app, edit)()


def _open(app: DashboardApp, task: FormTask, form: FormModel) -> None:
    from logctl.tui.forms.form_screen import FormScreen

    if task.fields:
        app.push_screen(FormScreen(form))
    else:
        FormRequest(task, {}).starter(app, None)()


def form_of(change: RegisteredChange, arguments: Arguments) -> FormModel:
    """The hand-made form where there is one and it can show all the arguments, and else the generic form."""
    for candidate in HAND_MADE.get(change.name, "").split():
        module, _, name = candidate.partition(":")
        form_class: type[HandMadeForm] = getattr(import_module(f"{__package__}.{module}"), name)
        try:
            form = form_class(change.name, arguments)
            if _keeps(form.request(form.initial), change, arguments):
                return form
        except UsageError:
            pass  # the generic form shows the wrong value, with the message
    return GenericForm(ChangeTask(change), arguments)


def _keeps(request: FormRequest, change: RegisteredChange, given: Arguments) -> bool:
    """Whether the request has every given argument, with the same value. Raises UsageError."""
    for field in change.fields:
        wanted, made = (arguments.get(field.name) for arguments in (given, request.arguments))
        if wanted in (None, (), [], {}):
            continue
        if field.convert(wanted) != (field.default if made is None else field.convert(made)):
            return False
    return request.task.name == change.name
