"""Opens the form or the preview of a change or a playbook."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.common.errors import UsageError
from logctl.tui.forms.acl_form import AclForm
from logctl.tui.forms.form import FormModel, HandMadeForm
from logctl.tui.forms.generic_form import GenericForm
from logctl.tui.forms.move_forms import MoveForm, NodeForm, RebalanceForm, TopicMoveForm
from logctl.tui.forms.quota_form import QuotaForm
from logctl.tui.forms.reset_form import ResetForm
from logctl.tui.forms.setting_form import ResourceSettingsForm, SettingForm
from logctl.tui.forms.tasks import Arguments, ChangeTask, FormRequest, FormTask, PlaybookTask
from logctl.tui.forms.topic_edit_form import EditTopicForm
from logctl.tui.forms.topic_forms import CompactForm, CreateTopicForm

if TYPE_CHECKING:
    from logctl.admin.changes.registry import RegisteredChange
    from logctl.admin.playbooks.model import Playbook
    from logctl.tui.app import DashboardApp

HAND_MADE: Final[dict[str, tuple[type[HandMadeForm], ...]]] = {
    "group reset": (ResetForm,),
    "topic create": (CreateTopicForm,),
    "topic alter": (EditTopicForm,),
    "compact trigger": (CompactForm,),
    "reassign move": (MoveForm,),
    "reassign execute": (TopicMoveForm, RebalanceForm),
    **dict.fromkeys(("node drain", "node decommission", "node restart"), (NodeForm,)),
    "config set": (SettingForm, ResourceSettingsForm),
    "quota set": (QuotaForm,),
    **dict.fromkeys(("acl grant", "acl preset consumer", "acl preset producer"), (AclForm,)),
}
"""The name of a change -> its forms, in the order in which they are tried."""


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
    for form_class in HAND_MADE.get(change.name, ()):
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
