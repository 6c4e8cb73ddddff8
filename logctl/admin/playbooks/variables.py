"""The variables that the expressions of a running or planned playbook read: parameters, what steps have registered, the
item of a loop, and facts of the cluster, which are fetched anew for each expression that reads them."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any

from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import Session
from logctl.admin.expressions.expressions import Expression, check_types, expressions_in, filled, names_in, shown
from logctl.admin.expressions.secret_values import SECRET_PLACES, evaluate, secrets_in
from logctl.admin.expressions.shapes import Shape, shape_of_entries, shape_of_hint, shape_of_value
from logctl.admin.playbooks.facts import FACTS, NOW, ORDERS, machines_of, observed, with_configs
from logctl.admin.playbooks.field_paths import FACT_TYPES
from logctl.admin.playbooks.model import ITEM, MACHINE, ROWS, ChangeStep, CheckStep, LoopStep, RemoteStep
from logctl.admin.playbooks.projection import Projection
from logctl.admin.playbooks.remote_nodes import NodeAccess
from logctl.admin.playbooks.seen_values import seen_text
from logctl.admin.playbooks.unreported import known_truth
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import OperationFailed
from logctl.security.secrets import HIDDEN, Secret


class PlaybookVariables:
    """`projection`: the changes that are planned so far, where nothing is carried out. `unknown`: variables that a step
    will register once it runs."""

    def __init__(self, values: Mapping[str, Any], projection: Projection | None = None) -> None:
        self.values = dict(values)
        self.unknown: set[str] = set()
        self._projection = projection
        self._forecasts: frozenset[str] = frozenset()
        self._shapes: dict[str, Shape] = {}

    def inside(self, name: str, value: Any, shape: Shape = None, *, is_forecast: bool = False) -> PlaybookVariables:
        """The same with one more, for a loop: what is registered there is not seen outside. `is_forecast`: the run
        may find other items. `shape`: the type that all of the loop's items have."""
        inner = PlaybookVariables({**self.values, name: value}, self._projection)
        inner.unknown = set(self.unknown)
        inner._forecasts = self._forecasts | {name} if is_forecast else self._forecasts
        inner._shapes = {**self._shapes, name: shape}
        return inner

    def reads_cluster(self, value: Any) -> bool:
        """Whether a value of a step depends on the state of the cluster, or on the time."""
        if any(re.search(r"\bnow\s*\(", part.text) for part in expressions_in(value)):
            return True
        return any(name in self._forecasts or (name in FACTS and name not in self.values) for name in names_in(value))

    def unknown_in(self, value: Any) -> list[str]:
        """What a value of a step reads that is not known yet."""
        return sorted(names_in(value) & self.unknown)

    def filled(self, value: Any, session: Session, *, reveals: bool = False) -> Any:
        """The value with its expressions replaced. Secrets are refused unless `reveals`. Raises OperationFailed."""
        names = names_in(value)
        if not reveals and (secret := self._secret_names(value)):
            raise OperationFailed(
                f"the variable {secret[0]} contains a secret, but is used in a playbook field that forbids secrets",
                SECRET_PLACES,
            )
        return evaluate(partial(filled, value), names, self._read(value, session))

    def arguments(self, step: ChangeStep, session: Session) -> dict[str, Any]:
        """Return the arguments of a change. A value that reads a secret is a `Secret` as a whole."""
        arguments = dict(step.arguments)
        for field in find(step.noun, step.verb).fields_named(*arguments):
            value = arguments[field.name]
            if field.about.takes_secret:
                arguments[field.name] = self._as_secret(value, session)
            elif isinstance(value, Mapping):
                hidden = {name: self._as_secret(value[name], session) for name in value if field.hides_entry(name)}
                arguments[field.name] = {**value, **hidden}
        return dict(self.filled(arguments, session))

    def _as_secret(self, value: Any, session: Session) -> Any:
        return Secret(shown(self.filled(value, session, reveals=True))) if self._secret_names(value) else value

    def _secret_names(self, value: Any) -> list[str]:
        return sorted(name for name in names_in(value) if any(secrets_in(self.values.get(name))))

    def duration_s(self, duration: Any, session: Session) -> float:
        """Evaluate the duration of a pause or a deadline. Raises UsageError."""
        return parse_duration_s(shown(self.filled(duration, session)))

    def with_deadline(self, step: CheckStep, session: Session) -> CheckStep:
        """Return the step with its deadline in seconds."""
        if step.deadline_template is None:
            return step
        return step._replace(deadline_s=self.duration_s(step.deadline_template, session))

    def describe(self, kind: RemoteStep, session: Session) -> str:
        """The arguments of a remote step for the operator, without the words that read a secret."""
        secret = {name for name, value in self.values.items() if any(secrets_in(value))}
        words = [word for value in kind.arguments.values() for word in (value if isinstance(value, list) else [value])]
        return shown([HIDDEN if names_in(word) & secret else shown(self.filled(word, session)) for word in words])

    def truth(self, condition: Expression, session: Session) -> bool:
        """Raises OperationFailed."""
        return evaluate(partial(known_truth, condition), condition.names, self._read(condition, session))

    def obstacle(self, step: CheckStep, session: Session) -> str | None:
        """Return None if the step's condition holds, and otherwise the facts that a wait sees, if any."""
        condition, values = step.condition, self._read(step.condition, session)
        if evaluate(partial(known_truth, condition), condition.names, values):
            return None
        facts = [name for name in condition.names if name not in self.values or (name == ROWS and step.query)]
        return seen_text(condition, values, (values.keys() & facts) - {NOW}) if step.deadline_s else ""

    def with_rows(self, kind: CheckStep, session: Session) -> PlaybookVariables:
        """The variables of a check, with the present result of its query if it has one."""
        if kind.query is None:
            return self
        rows = kind.query.rows(session, self.filled(kind.query.values, session))
        session.deadline.renew()  # the time limit applies to each request of a query, not to the whole query
        return self.inside(ROWS, rows, shape_of_value(rows))

    def items(self, loop: LoopStep, session: Session, nodes: NodeAccess | None) -> list[Any]:
        """What the loop goes through now, in its order."""
        found: list[Any]
        if loop.noun == ITEM:
            values = self._read(loop.source, session, needs_configs=_names_configs(loop))
            found = _list_items(PlaybookVariables(values).filled(loop.source, session))
        elif loop.noun == MACHINE:
            assert nodes is not None, "a front end that runs such loops gives access to nodes"
            found = machines_of(nodes.machines(), loop.order, session)
        else:
            found = observed(session, [f"{loop.noun}s"], self._projection)[f"{loop.noun}s"]
            if loop.noun == "topic" and _names_configs(loop):
                found = with_configs(session, found, self._projection)
        if (where := loop.where) is not None:
            items = [{loop.variable: item} for item in found]
            outer = self.inside(loop.variable, None, shape_of_entries(found))._read(where, session, items=items)
            holds = partial(known_truth, where)
            found = [one for one in found if evaluate(holds, where.names, {**outer, loop.variable: one})]
        return found if loop.noun == ITEM else sorted(found, key=ORDERS[loop.noun][loop.order])

    def shared_fields(self, loop: LoopStep) -> list[str]:
        """Return the fields of the loop's items that another machine needs to continue the loop: their names, and the
        words of its expressions. Return none if the items do not come from the cluster."""
        is_listed = loop.noun == ITEM and not self.reads_cluster([loop.source, loop.where])
        if loop.noun == MACHINE or is_listed or "output" in _words(loop.source):
            return []
        return sorted({"name", "group", "id", "topic", "number", *_words(loop.steps)})

    def _shape(self, name: str) -> Shape:
        if name in self._shapes:
            return self._shapes[name]
        return shape_of_value(self.values[name]) if name in self.values else shape_of_hint(FACT_TYPES.get(name))

    def _read(
        self, value: Any, session: Session, *, needs_configs: bool = False, items: Sequence[Mapping[str, Any]] = ({},)
    ) -> dict[str, Any]:
        """Return the variables, with the present facts that a value of a step reads. `items`: the loop variable of
        each evaluation that will use these facts."""
        names = names_in(value)
        if lost := sorted(name for name in names if secrets_missing(self.values.get(name))):
            hint = f"start a new run with {Command('playbook run')}"
            raise OperationFailed(
                f"the variable `{lost[0]}` was lost when the playbook run stopped: the output of a step with "
                "hide_output is not saved, and other machines get no output and no free text",
                hint,
            )
        check_types(value, {name: self._shape(name) for name in names})
        facts = [name for name in names if name in FACTS and name not in self.values]
        public = {name: self.values[name] for name in self.values.keys() - self._secret_names(value)}
        seen = observed(session, facts, self._projection, value, [{**public, **item} for item in items])
        if "topics" in seen and (needs_configs or _names_configs(value)):
            seen["topics"] = with_configs(session, seen["topics"], self._projection)
        return {**self.values, **seen}


def _words(value: Any) -> set[str]:
    return {word for part in expressions_in(value) for word in re.findall(r"\w+", part.text)}


def _names_configs(value: Any) -> bool:
    """Return whether any expression in a step, or in a part of a step, may read the settings of topics."""
    return any("configs" in part.text for part in expressions_in(value))


def _list_items(value: Any) -> list[Any]:
    """Return a loop's list as the journal keeps it, so that a resumed run has equal items. Raises OperationFailed."""
    if not isinstance(value, list):
        raise OperationFailed(
            f"`for_each` needs a list, but its expression gives {'null' if value is None else repr(shown(value))}",
            "give the parameter `type: list`, and `default: []` if the parameter is optional",
        )
    return list(json.loads(json.dumps(value, default=str)))


def keyed_items(key: str, loop: LoopStep, items: Sequence[Any]) -> Iterator[tuple[str, Any]]:
    """Yield each item with the prefix of its steps' keys, such as '3.broker=2.'. Repeated names are numbered."""
    counts: Counter[str] = Counter()
    for position, item in enumerate(items, 1):
        name = _item_name(loop.noun, item, position)
        counts[name] += 1
        yield f"{key}.{loop.noun}={name}{f'#{counts[name]}' if counts[name] > 1 else ''}.", item


def _item_name(noun: str, item: Any, position: int) -> str:
    if noun == "partition":
        return f"{item['topic']}:{item['number']}"
    if isinstance(item, Mapping):
        return shown(next((item[field] for field in ("name", "group", "id") if field in item), position))
    return shown(item)
