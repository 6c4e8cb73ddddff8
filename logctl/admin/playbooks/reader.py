"""Reads a playbook's file strictly. Every complaint names file, line, column and what was expected, and all are found
together: unknown fields, changes that there are not, arguments of another type, variables that nothing defines.

    name: raise-replication-factor
    description: Give a topic more replicas.
    parameters:
      topic: {type: topic, description: The topic.}
    steps:
      - name: every replica is in sync
        until: cluster.under_replicated == 0
        deadline: 10m
      - change: topic alter
        with: {topic: "${topic}", replication_factor: 3}

docs/reference/playbooks.md describes the fields, docs/schemas/playbook.json states them for editors.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Iterator, Mapping
from difflib import get_close_matches
from pathlib import Path
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.changes.registry import RegisteredChange, find
from logctl.admin.command_nesting import unnested
from logctl.admin.expressions.expressions import (
    Expression,
    Template,
    expression,
    expressions_in,
    lint_expression,
    template,
)
from logctl.admin.expressions.fields import FaultList, PlaybookField, root
from logctl.admin.expressions.parameters import SECRET, PlaybookParameter, parameter_shape
from logctl.admin.expressions.reader import VARIABLE, read_parameter, refuse_undefined
from logctl.admin.expressions.secret_values import SECRET_PLACES
from logctl.admin.expressions.shapes import ANY_KEY, Shape, entry_shape, shape_of_hint, shape_of_value
from logctl.admin.health.checks import CHECKS
from logctl.admin.playbooks.facts import FACTS, ORDERS, UNRESERVED
from logctl.admin.playbooks.field_paths import FACT_TYPES, Types, entry_type, item_type, unknown_fields
from logctl.admin.playbooks.former_steps import present_step
from logctl.admin.playbooks.model import (
    CONTINUE,
    ITEM,
    QUERY_FIELDS,
    ROLLBACK,
    ROWS,
    STOP,
    UNCHANGED,
    ApprovalStep,
    ChangeStep,
    CheckStep,
    LoopStep,
    PauseStep,
    Playbook,
    PlaybookStep,
    QueryReader,
    RemoteStep,
    RowsQuery,
    StepKind,
    TellStep,
    default_title,
)
from logctl.admin.playbooks.retries import read_retries
from logctl.admin.plugins import declaration
from logctl.common.errors import UsageError
from logctl.common.files.sizes import SCRIPT_MAX_BYTES
from logctl.common.files.text import read_document_text
from logctl.common.patterns import refuse_regexes

_NAME: Final = re.compile(r"[a-z][a-z0-9-]*")
_FOREIGN_TEMPLATE: Final = re.compile(r"\{\{\s*([A-Za-z_][\w.]*)\s*(?:\|[^{}]*)?\}\}")
_FIELDS: Final = ("name", "description", "parameters", "contexts", "steps")
_RESERVED: Final = FACTS.keys() - UNRESERVED
_SAMPLE_RESULTS: Final = {ChangeStep: UNCHANGED, RemoteStep: {ANY_KEY: {"exit_code": 0, "output": ""}}}
COMMON_FIELDS: Final = ("name", "when", "register", "on_failure", "undo", "gate", "retries", "retry_delay")


class _ChangeResult(TypedDict):
    changed: bool


class _Scope(NamedTuple):
    """What an expression may name here. `types`: of the variables whose fields are checked; None checks no fields.
    `secrets`: the variables that must not be shown. `shapes`: of the variables that have no entry in `types`."""

    names: frozenset[str]
    types: Types | None
    secrets: frozenset[str] = frozenset()
    shapes: Mapping[str, Shape] = {}

    def plus(self, name: str, hint: type | None = None, shape: Shape = None) -> _Scope:
        types = None if self.types is None else {**self.types, name: hint}
        return _Scope(self.names | {name}, types, self.secrets, {**self.shapes, name: shape})

    def shape(self, name: str) -> Shape:
        return self.shapes.get(name) or shape_of_hint((self.types or {}).get(name))

    def with_result(self, name: str, kind: StepKind) -> _Scope:
        """The scope behind a step that registers `name`."""
        hidden = {name} if isinstance(kind, RemoteStep) and kind.hide_output else set()
        shape = shape_of_value(_SAMPLE_RESULTS.get(type(kind)))
        hint = _ChangeResult if isinstance(kind, ChangeStep) else None if isinstance(kind, RemoteStep) else bool
        return self.plus(name, hint, shape)._replace(secrets=self.secrets | hidden)


def read_playbook(text: str, source: str, *, checks_fields: bool = True) -> Playbook:
    """The playbook in the text of a file. Raises InvalidPlaybook with everything that is wrong with it."""
    faults = FaultList()
    with faults.collecting():
        return _Reader(faults).playbook(text, source, checks_fields)
    faults.raise_any()
    raise AssertionError("a playbook or its faults")


def source_lines(path: str) -> list[str]:
    """The lines of a playbook's file. Raises UsageError."""
    return read_document_text(path, max_bytes=SCRIPT_MAX_BYTES).splitlines()


def read_file(path: Path) -> Playbook:
    """Raises UsageError for a file that cannot be read, and InvalidPlaybook."""
    return read_playbook(read_document_text(str(path)), str(path))


class _Reader:
    def __init__(self, faults: FaultList) -> None:
        self._faults = faults
        self._collecting = faults.collecting

    def playbook(self, text: str, source: str, checks_fields: bool) -> Playbook:
        top = root(text, source)
        fields = top.table(_FIELDS, "a playbook")
        for name in ("name", "description", "steps"):
            if name not in fields:
                top.refuse(f"a playbook needs the field `{name}`")
        name = ""
        with self._collecting():
            name = _matching(fields["name"], _NAME, "lowercase letters, digits and hyphens")
        parameters = self._parameters(fields["parameters"], checks_fields) if "parameters" in fields else ()
        known = frozenset(fields["parameters"].table()) if "parameters" in fields else frozenset()
        secrets = frozenset(parameter.name for parameter in parameters if parameter.type == SECRET)
        types = {**FACT_TYPES, **dict.fromkeys(known)} if checks_fields else None
        shapes = {parameter.name: parameter_shape(parameter) for parameter in parameters}
        steps = self._steps(fields["steps"], _Scope(known | _RESERVED, types, secrets, shapes))
        description = fields["description"].text()
        contexts = fields["contexts"].texts() if "contexts" in fields else ()
        if contexts:
            with self._collecting(), fields["contexts"].locating_errors():
                refuse_regexes(contexts)
        self._faults.raise_any()
        return Playbook(name, description, parameters, contexts, steps, text, source, tuple(_foreign_templates(top)))

    # -- parameters ----------------------------------------------------------------------------------------------------

    def _parameters(self, given: PlaybookField, checks_fields: bool) -> tuple[PlaybookParameter, ...]:
        found: list[PlaybookParameter] = []
        for name, field in given.table().items():
            with self._collecting():
                found.append(read_parameter(name, field, found, _RESERVED, checks_fields=checks_fields))
        return tuple(found)

    # -- steps ---------------------------------------------------------------------------------------------------------

    def _steps(self, given: PlaybookField, scope: _Scope) -> tuple[PlaybookStep, ...]:
        found: list[PlaybookStep] = []
        entries = given.each()
        if not entries:
            given.refuse("the list of playbook steps is empty")
        for field in entries:
            with self._collecting():
                found.append(self._step(field, scope))
                if found[-1].register:
                    scope = scope.with_result(found[-1].register, found[-1].kind)
        return tuple(found)

    def _step(self, given: PlaybookField, scope: _Scope) -> PlaybookStep:
        named = given.table()
        kinds = [kind for kind in STEP_KINDS if kind in named]
        if len(kinds) != 1:
            said = "needs one of the fields" if not kinds else "can have only one of the fields"
            given.refuse(
                f"a step {said} `{'`, `'.join(kinds or STEP_KINDS)}`",
                "give each playbook step exactly one action field, such as `change`, `check` or `run`",
            )
        syntax = STEP_KINDS[kinds[0]]
        fields = given.table((*COMMON_FIELDS, kinds[0], *syntax.fields), f"a step with `{kinds[0]}`")
        for needed in syntax.needs:
            if needed not in fields:
                given.refuse(f"a step with `{kinds[0]}` needs the field `{needed}`")
        kind = syntax.read(self, fields[kinds[0]], fields, scope)
        register = _variable(fields["register"]) if "register" in fields else ""
        if register in scope.names:
            fields["register"].refuse(f"playbook variable {register} is already defined")
        inside = scope.with_result(register, kind) if register else scope
        undo = self._undo(fields["undo"], inside) if "undo" in fields else None
        return PlaybookStep(
            _text(fields["name"], scope) if "name" in fields else default_title(kind),
            _without_undo(kind) if undo == () else kind,
            _condition(fields["when"], scope) if "when" in fields else None,
            register,
            fields["on_failure"].one_of((STOP, ROLLBACK, CONTINUE)) if "on_failure" in fields else STOP,
            undo,
            _gate(fields["gate"]) if "gate" in fields else (),
            given.where,
            *read_retries(fields, kind),
            _allowed(fields["allow"]) if "allow" in fields else frozenset(),
        )

    def _undo(self, given: PlaybookField, scope: _Scope) -> tuple[PlaybookStep, ...]:
        if given.node.kind == "scalar":
            given.one_of(("none",))
            return ()
        return self._steps(given, scope)

    def change(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        written = fields["with"].table() if "with" in fields else {}
        command, table, defaults = present_step(" ".join(unnested(given.text().split())), written)
        noun, _, verb = command.partition(" ")
        with given.locating_errors():
            change = find(noun, verb)
        arguments: dict[str, Any] = {}
        for name, field in table.items():
            with self._collecting():
                argument = _argument(change, name, field)
                if argument.name in arguments:
                    field.refuse(f"the argument `{argument.name}` is given twice")
                arguments[argument.name] = _argument_value(argument, field, scope)
        for one in change.fields:
            if one.required and one.name not in arguments and len(arguments) == len(table):
                given.refuse(
                    f"`{change.name}` needs the argument `{one.name}`: {one.about.help}",
                    f"`{change.command} --help` lists the arguments",
                )
        with given.locating_errors():
            change.refuse_empty(arguments)
        return ChangeStep(noun, change.verb, {**defaults, **arguments})

    def check(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        deadline = _text(fields["deadline"], scope) if "deadline" in fields else None
        query = next((_query(name, fields[name], scope) for name in QUERY_FIELDS if name in fields), None)
        scope = scope if query is None else scope.plus(ROWS)
        otherwise = _text(fields["otherwise"], scope) if "otherwise" in fields else None
        step = CheckStep(_condition(given, scope), otherwise=otherwise, query=query)
        if isinstance(deadline, Template):
            return step._replace(deadline_template=deadline)
        return step if deadline is None else step._replace(deadline_s=fields["deadline"].duration_s())

    def pause(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        duration = _text(given, scope)
        if isinstance(duration, str):
            given.duration_s()
        return PauseStep(duration)

    def loop(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        noun, source, hint = _loop_source(given, scope)
        variable = _variable(fields["as"]) if "as" in fields else noun
        if variable in scope.names:
            given.refuse(
                f"playbook variable {variable} is already defined",
                "set `as: NAME` on the playbook's `for_each` step to give its loop variable another name",
            )
        inside = scope.plus(variable, hint, _item_shape(source, scope))
        if noun == ITEM and "order" in fields:
            fields["order"].refuse("a loop over a list keeps the order of the list", "remove `order`")
        orders = tuple(ORDERS.get(noun, ["as listed"]))
        order = fields["order"].one_of(orders) if "order" in fields else orders[0]
        where = _condition(fields["where"], inside) if "where" in fields else None
        return LoopStep(noun, variable, order, where, self._steps(fields["steps"], inside), source)

    def approval(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        return ApprovalStep(_text(given, scope))

    def tell(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        return TellStep(_text(given, scope))

    def run(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        whole = given.node.kind == "scalar" and re.fullmatch(r"\$\{[^{}]+\}", given.node.value)
        if given.node.kind != "sequence" and not whole:
            given.refuse(
                "a playbook step's command must be a list of the program and its arguments",
                "write the playbook step's command as a list, such as run: [systemctl, status, kafka]",
            )
        return _remote("run", {"command": _value(given, scope._replace(secrets=frozenset()))}, fields, scope)

    def upload(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        _refuse_outside(given)
        arguments = {"source": given.text(), "target": _value(fields["to"], scope)}
        if "mode" in fields:
            arguments["mode"] = fields["mode"].text()
            if not re.fullmatch(r"[0-7]{3,4}", arguments["mode"]):
                hint = "write the file mode in octal, such as 0600"
                fields["mode"].refuse(f"{arguments['mode']!r} is not a file mode", hint)
        if "owner" in fields:
            arguments["owner"] = _text(fields["owner"], scope)
        return _remote("upload", arguments, fields, scope)

    def service(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        action = given.one_of(("start", "stop", "restart"))
        return _remote("service", {"action": action}, fields, scope)

    def read(self, given: PlaybookField, fields: Mapping[str, PlaybookField], scope: _Scope) -> StepKind:
        return _remote("read", {"path": _text(given, scope)}, fields, scope)


class StepSyntax(NamedTuple):
    """`fields`: those that a step of this kind can have besides the common ones; `needs`: those that it must have."""

    read: Callable[[_Reader, PlaybookField, Mapping[str, PlaybookField], _Scope], StepKind]
    fields: tuple[str, ...] = ()
    needs: tuple[str, ...] = ()


STEP_KINDS: Final[Mapping[str, StepSyntax]] = {
    "change": StepSyntax(_Reader.change, ("with", "allow")),
    "check": StepSyntax(_Reader.check, (*QUERY_FIELDS, "otherwise")),
    "until": StepSyntax(_Reader.check, ("deadline", *QUERY_FIELDS, "otherwise"), ("deadline",)),
    "pause": StepSyntax(_Reader.pause),
    "approve": StepSyntax(_Reader.approval),
    "tell": StepSyntax(_Reader.tell),
    "for_each": StepSyntax(_Reader.loop, ("as", "order", "where", "steps"), ("steps",)),
    "run": StepSyntax(_Reader.run, ("hosts", "sudo", "deadline", "hide_output"), ("hosts",)),
    "upload": StepSyntax(_Reader.upload, ("hosts", "to", "mode", "owner", "sudo", "deadline"), ("hosts", "to")),
    "service": StepSyntax(_Reader.service, ("hosts", "deadline"), ("hosts",)),
    "read": StepSyntax(_Reader.read, ("hosts", "sudo", "deadline", "hide_output"), ("hosts",)),
}
"""The field that says what a step does -> how it is read."""


def _without_undo(kind: StepKind) -> StepKind:
    """Pass a loop's `undo: none` on to those of its steps that have no `undo` steps."""
    if not isinstance(kind, LoopStep):
        return kind
    steps = (step if step.undo else step._replace(kind=_without_undo(step.kind), undo=()) for step in kind.steps)
    return kind._replace(steps=tuple(steps))


def _loop_source(field: PlaybookField, scope: _Scope) -> tuple[str, Any, type | None]:
    """Return a loop's noun, the list or template that it goes through, and the type of its items."""
    source = _value(field, scope, keeps_digits=False)
    match source:
        case str() if source in ORDERS:
            return source, None, item_type(source)
        case Template(pieces=[Expression(text=text)]):
            return ITEM, source, entry_type(text, scope.types or {})
    if not isinstance(source, list):
        field.refuse(
            f"`for_each` takes a list, or one of {', '.join(ORDERS)}",
            "write the list as [a, b], or as one expression, such as ${names} or ${groups}",
        )
    return ITEM, source, None


def _item_shape(source: object, scope: _Scope) -> Shape:
    """Return the type of a loop's items, if the list is written out or is a variable."""
    match source:
        case Template(pieces=[Expression(text=name)]):
            return entry_shape(scope.shape(name))
    return entry_shape(shape_of_value(source))


def arguments_by_name(change: RegisteredChange) -> dict[str, ChangeArgument]:
    """The arguments by their names, and by what the command's help calls them where only one is called so: `topic` for
    TOPIC, `all` for --all, and both `replication_factor` and `replication-factor`. TOPIC wins over --topic."""
    called = [
        (one.noun.partition("=")[0] if one.positional else one.option.split("/")[0].strip("-").replace("-", "_"), one)
        for one in change.fields
    ]
    positional = {name for name, field in called if field.positional}
    called = [(name, field) for name, field in called if field.positional or name not in positional]
    count = Counter(name for name, _ in called)
    known = {name: one for name, one in called if count[name] == 1} | {one.name: one for one in change.fields}
    return known | {name.replace("_", "-"): one for name, one in known.items()}


def _argument(change: RegisteredChange, name: str, field: PlaybookField) -> ChangeArgument:
    known = arguments_by_name(change)
    if name.removeprefix("--") not in known:
        there = ", ".join(one.name for one in change.fields)
        field.refuse(f"`{change.name}` has no argument {name!r}", f"valid arguments: {there}")
    return known[name.removeprefix("--")]


def _argument_value(argument: ChangeArgument, field: PlaybookField, scope: _Scope) -> Any:
    with_secrets = scope._replace(secrets=frozenset())
    if field.node.kind == "mapping":
        entries = field.table().items()
        value = {name: _value(entry, with_secrets if argument.hides_entry(name) else scope) for name, entry in entries}
    else:
        value = _value(field, with_secrets if argument.about.takes_secret else scope)
    if value is not None and not any(expressions_in(value)):
        try:
            argument.convert(value)
        except UsageError as error:
            field.refuse(error.message, argument.about.help)
    return value


def _value(field: PlaybookField, scope: _Scope, *, keeps_digits: bool = True) -> Any:
    """A plain value, in which texts with expressions have become templates."""
    if field.node.kind == "mapping":
        return {name: _value(one, scope, keeps_digits=keeps_digits) for name, one in field.table().items()}
    if field.node.kind == "sequence":
        return [_value(one, scope, keeps_digits=keeps_digits) for one in field.each()]
    return _text(field, scope) if "${" in field.node.value else field.value(keeps_digits=keeps_digits)


def _text(field: PlaybookField, scope: _Scope) -> Template | str:
    text = field.text()
    with field.locating_errors():
        found = template(text, field.where)
    for piece in found.pieces if isinstance(found, Template) else ():
        if isinstance(piece, Expression):
            _check_names(piece, field, scope)
            for name in sorted(piece.names & scope.secrets):
                exposed = "the value of this playbook field is shown, and kept in the audit journal"
                field.refuse(f"variable `{name}` is a secret, and cannot be used here: {exposed}", SECRET_PLACES)
    return found


def _query(name: str, field: PlaybookField, scope: _Scope) -> RowsQuery:
    if ROWS in scope.names:
        hint = f"rename the variable: the name `{ROWS}` is reserved for the result of the step's `{name}` query"
        field.refuse(f"the playbook variable `{ROWS}` is already defined", hint)
    text = _text(field, scope)
    with field.locating_errors():
        return declaration(QUERY_FIELDS[name].module, QueryReader).read(text)


def _condition(field: PlaybookField, scope: _Scope) -> Expression:
    text = field.text()
    with field.locating_errors():
        found = expression(text, field.where)
    _check_names(found, field, scope)
    return found


def _check_names(found: Expression, field: PlaybookField, scope: _Scope) -> None:
    refuse_undefined(found, field, scope.names | UNRESERVED)
    for owner, name, valid in unknown_fields(found.text, scope.types) if scope.types else ():
        near = "".join(f"did you mean `{match}`? " for match in get_close_matches(name, valid, 1))
        of_list = "only tables have fields; read those of a list's entries with all, exists, filter, map or an index"
        hint = f"{near}valid fields: {', '.join(valid)}" if valid else of_list
        field.refuse(f"variable `{owner}` has no field `{name}`", hint)
    if scope.types is not None:
        with field.locating_errors():
            lint_expression(found.text, {name: scope.shape(name) for name in found.names})


def _foreign_templates(field: PlaybookField) -> Iterator[str]:
    """Yield a warning for each `{{ name }}`, which Ansible and Helm replace, and which is plain text here."""
    if field.node.kind == "scalar":
        for match in _FOREIGN_TEMPLATE.finditer(field.node.value):
            yield f"{field.where}: `{match[0]}` is used as it is written; for an expression write ${{{match[1]}}}"
        return
    for entry in field.node.value:
        yield from _foreign_templates(PlaybookField(entry[1] if isinstance(entry, tuple) else entry, field.source))


def _matching(field: PlaybookField, form: re.Pattern[str], expected: str) -> str:
    if not form.fullmatch(field.text()):
        field.refuse(
            f"{field.text()!r} is not a valid name",
            f"give the playbook or variable a name of {expected}, starting with a letter",
        )
    return field.text()


def _variable(field: PlaybookField) -> str:
    return _matching(field, VARIABLE, "lowercase letters, digits and _")


def _allowed(given: PlaybookField) -> frozenset[str]:
    words = [given.text()] if given.node.kind == "scalar" else [entry.text() for entry in given.each()]
    with given.locating_errors():
        return allowed_kinds(words)


def _gate(field: PlaybookField) -> tuple[str, ...]:
    names = field.texts()
    for name in names:
        if name not in CHECKS:
            field.refuse(f"there is no health check {name!r}", f"valid checks: {', '.join(CHECKS)}")
    return names


def _remote(verb: str, arguments: dict[str, Any], fields: Mapping[str, PlaybookField], scope: _Scope) -> RemoteStep:
    """Reads a step on other machines, with the fields that all of them have."""
    sudo, hide_output = (
        name in fields and fields[name].one_of(("true", "false")) == "true" for name in ("sudo", "hide_output")
    )
    deadline_s = fields["deadline"].duration_s() if "deadline" in fields else 0.0
    return RemoteStep(verb, _value(fields["hosts"], scope), arguments, sudo, deadline_s, hide_output)


def _refuse_outside(field: PlaybookField) -> None:
    """A file to upload lies in the playbook's folder, also behind symbolic links."""
    folder = Path(field.source).resolve().parent
    path = (folder / field.text()).resolve()
    if not path.is_relative_to(folder):
        hint = "put the file to upload in the playbook's folder"
        field.refuse(f"{field.text()} is not in the folder of the playbook", hint)
    if not path.is_file():
        field.refuse(f"there is no file {field.text()} in {folder}")
