"""What a form starts: a registered change or a playbook, with its arguments."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from logctl.admin.changes.arguments import Argument, ChangeArgument
from logctl.admin.changes.registry import RegisteredChange, find
from logctl.common.errors import UsageError
from logctl.common.system import shell_words
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.playbooks.model import Playbook
    from logctl.admin.runner import ChangeRun
    from logctl.tui.app import DashboardApp
    from logctl.tui.control.jobs import MakeRun

Arguments = Mapping[str, Any]

PASSWORD_SOURCE: Final = "PLACE"
"""The placeholder of an argument that names where a password is. A form also takes the password itself."""


class FormTask(Protocol):
    name: str
    summary: str
    fields: Sequence[ChangeArgument]
    example: Arguments

    def command_line(self, arguments: Arguments) -> str:
        """Secrets are left to the shell's prompt. Raises UsageError."""

    def maker(self, arguments: Arguments, command: str) -> MakeRun:
        """What plans the job. Raises LogctlError for wrong arguments."""


class ChangeTask:
    def __init__(self, change: RegisteredChange) -> None:
        self.change = change
        self.name, self.summary, self.example = change.name, change.summary, change.example
        self.fields: Sequence[ChangeArgument] = change.fields

    def _passwords(self, arguments: Arguments) -> dict[str, Secret]:
        sources = [field.name for field in self.fields if field.about.value == PASSWORD_SOURCE]
        return {name: arguments[name] for name in sources if isinstance(arguments.get(name), Secret)}

    def command_line(self, arguments: Arguments) -> str:
        return self.change.command_line({**arguments, **dict.fromkeys(self._passwords(arguments))})

    def operation(self, arguments: Arguments) -> Operation | Unresolved:
        """Raises LogctlError for wrong arguments."""
        for field in self.fields:
            given = arguments.get(field.name)
            is_stdin = given == "-" or (isinstance(given, list | tuple) and "-" in given)
            if is_stdin and field.about.value in ("FILE", "PLAN", PASSWORD_SOURCE):
                raise UsageError(
                    "the dashboard cannot read an input file or password from stdin",
                    "name an input file instead of '-' (stdin)",
                )
        operation = self.change.operation({**arguments, **dict.fromkeys(self._passwords(arguments))})
        operation.check()
        return operation

    def maker(self, arguments: Arguments, command: str) -> MakeRun:
        from logctl.admin.runner import Origin, plan_or_continue

        operation = self.operation(arguments)
        password = next(iter(self._passwords(arguments).values()), None)

        def make(session: Session) -> ChangeRun:
            if password is not None:
                session = session._replace(front_end=session.front_end._replace(ask_new=lambda _: password.reveal()))
            run = plan_or_continue(session, operation, Origin(command))
            if run.origin.resumes:
                line = f"continuing the interrupted plan {run.origin.resumes}"
                run.plan = run.plan._replace(summary=(line, *run.plan.summary))
            return run

        return make


class PlaybookTask:
    """The parameters of a playbook as the arguments of a change."""

    def __init__(self, playbook: Playbook) -> None:
        from logctl.admin.expressions.parameters import FORM_TYPES

        self._playbook = playbook
        self.name, self.summary = f"playbook {playbook.name}", playbook.summary
        self.fields: Sequence[ChangeArgument] = [
            ChangeArgument(
                parameter.name,
                FORM_TYPES.get(parameter.type, str),
                Argument(parameter.description, parameter.type.upper()),
                False,
                parameter.required,
                parameter.default,
                tuple(map(str, parameter.choices)),
            )
            for parameter in playbook.parameters
        ]
        self.example: Arguments = dict.fromkeys(field.name for field in self.fields)

    def command_line(self, arguments: Arguments) -> str:
        words = ["logctl", "playbook", "run", self._playbook.name]
        for field in self.fields:
            if (value := arguments.get(field.name)) is not None and not field.is_secret:
                words += ["-p", f"{field.name}={str(value).lower() if isinstance(value, bool) else value}"]
        return shell_words.join(words)

    def maker(self, arguments: Arguments, command: str) -> MakeRun:
        from logctl.admin.playbooks.model import values_of
        from logctl.tui.control.playbook_jobs import PlaybookJobRun

        values = values_of(self._playbook, arguments)
        return lambda session: PlaybookJobRun(session, self._playbook, values, command)


class FormRequest(NamedTuple):
    task: FormTask
    arguments: Arguments

    def command(self, app: DashboardApp) -> str:
        """The shell command that does the same on the shown cluster. Raises UsageError."""
        return app.shell_command(self.task.command_line(self.arguments))

    def starter(self, app: DashboardApp, edit: Callable[[], None] | None) -> Callable[[], object]:
        """What starts the job. Raises LogctlError for wrong arguments."""
        command = self.command(app)
        make = self.task.maker(self.arguments, command)
        return lambda: app.jobs.start(self.task.name, command, make, edit)


def change_request(name: str, **arguments: Any) -> FormRequest:
    """`name`: 'topic create'. Arguments of empty fields are left out."""
    given = {key: value for key, value in arguments.items() if value is not False and value not in (None, (), {})}
    return FormRequest(ChangeTask(find(*name.split(maxsplit=1))), given)
