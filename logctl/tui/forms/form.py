"""A form as data: its fields for the values entered so far, and the request that these values make. Nothing here
draws, and only `lookups` and `effect` read the cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, ClassVar, Final

from logctl.tui.forms.fields import FieldProblem, FieldValues, FormField
from logctl.tui.forms.tasks import Arguments, ChangeTask, FormRequest
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.changes.consequence import Consequence
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session

_MORE: Final = "enter shows the preview"


class FormModel:
    """`initial`: the values at first. `first_field` has the focus at first. `facts`: the results of `lookups` and the
    names of fields, by key, as they arrive."""

    title: str
    initial: FieldValues
    first_field: str = ""
    shows_effect: bool = True
    effect_height: ClassVar[int] = 5
    """The lines that are reserved for the effect."""
    left_out: ClassVar[tuple[str, ...]] = ()
    """The kinds of notes that only the preview shows, because the form has few lines."""
    effect_interval_s: ClassVar[float | None] = None
    """How often the effect of unchanged values is planned again; None: never."""

    def __init__(self) -> None:
        self.facts: dict[str, Any] = {}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        """The same fields for all values; labels, options, notes and what is hidden may differ."""
        raise NotImplementedError

    def request(self, values: FieldValues) -> FormRequest:
        """Also for values that are not complete. Raises UsageError."""
        raise NotImplementedError

    def check(self, values: FieldValues) -> None:
        """Raises FieldProblem for a value that is missing."""

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        """What is read once when the form opens."""
        return {}

    def effect(self, session: Session, request: FormRequest, width: int) -> list[Line]:
        """Plan the request in a worker thread, and return the main lines of its preview. Raises LogctlError."""
        from logctl.admin.changes.preview import note_sentences
        from logctl.admin.runner import plan_or_continue

        assert isinstance(request.task, ChangeTask)
        run = plan_or_continue(session, request.task.operation(request.arguments))
        run.validate()
        shown = (entry for entry in run.plan.consequences if entry.severity or entry.kind not in self.left_out)
        lines = consequence_rows(shown, width)
        if not run.plan.steps:
            return [*lines, *([(note, MUTED)] for note in note_sentences(run.plan))]
        return [*lines, *self.plan_lines(session, run.plan, width)]

    def plan_lines(self, session: Session, plan: Plan, width: int) -> list[Line]:
        """Return the preview's tables, or the steps of a plan that has neither tables nor consequences."""
        from logctl.admin.changes.preview import preview
        from logctl.tui.dialogs.preview_text import detail_blocks

        steps, *tables, _ = detail_blocks(preview(plan, hint=_MORE, shows_title=False), width)
        return [line for table in tables for line in table] or ([] if plan.consequences else steps)


class HandMadeForm(FormModel):
    """A form for one duty. `name`: the change that the form was opened for."""

    def __init__(self, name: str, given: Arguments) -> None:
        super().__init__()
        values = self.values_of(name, given)
        self.initial = {field.name: field.empty for field in self.fields(_Unset(values))} | values

    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        """The values that show these arguments, and of every choice. Also sets the title and the first field."""
        raise NotImplementedError


def consequence_rows(consequences: Iterable[Consequence], width: int) -> list[Line]:
    """Return the consequences as the preview shows them, without the margin if no line has a mark there."""
    from logctl.admin.changes.preview import consequence_lines
    from logctl.tui.dialogs.preview_text import styled_lines

    lines = consequence_lines(consequences, _MORE)
    if not any(line.lead.startswith("!") for line in lines):
        lines = [line._replace(lead=line.lead[2:]) for line in lines]
    return styled_lines(lines, width)


class _Unset(dict[str, Any]):
    """Values before the fields are known."""

    def __missing__(self, name: str) -> tuple[()]:
        return ()


def require(values: FieldValues, name: str, message: str) -> None:
    """Raises FieldProblem while the field is empty."""
    if values[name] in (None, ()):
        raise FieldProblem(name, message)


def first_empty(values: FieldValues, *names: str) -> str:
    """The first of these fields without a value, or else the last."""
    return next((name for name in names if not values.get(name)), names[-1])
