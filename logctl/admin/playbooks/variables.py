"""The variables that the expressions of a running or planned playbook read: parameters, what steps have registered, the
item of a loop, and facts of the cluster, which are fetched anew for each expression that reads them."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.contexts.session import Session
from logctl.admin.playbooks.expressions import Expression, filled, names_in, shown
from logctl.admin.playbooks.facts import FACTS, ORDERS, machines_of, observed
from logctl.admin.playbooks.model import MACHINE, ROWS, CheckStep, LoopStep, RemoteStep
from logctl.admin.playbooks.projection import Projection
from logctl.admin.playbooks.remote_nodes import NodeAccess
from logctl.admin.playbooks.secret_values import evaluate, secrets_in
from logctl.admin.playbooks.unreported import known_truth
from logctl.common.errors import OperationFailed
from logctl.security.secrets import HIDDEN


class PlaybookVariables:
    """`projection`: the changes that are planned so far, where nothing is carried out. `unknown`: variables that a step
    will register once it runs."""

    def __init__(self, values: Mapping[str, Any], projection: Projection | None = None) -> None:
        self.values = dict(values)
        self.unknown: set[str] = set()
        self._projection = projection
        self._forecasts: frozenset[str] = frozenset()

    def inside(self, name: str, value: Any, *, is_forecast: bool = False) -> PlaybookVariables:
        """The same with one more, for a loop: what is registered there is not seen outside. `is_forecast`: the run
        may find other items."""
        inner = PlaybookVariables({**self.values, name: value}, self._projection)
        inner.unknown = set(self.unknown)
        inner._forecasts = self._forecasts | {name} if is_forecast else self._forecasts
        return inner

    def reads_cluster(self, value: Any) -> bool:
        """Whether a value of a step depends on the state of the cluster."""
        return any(name in self._forecasts or (name in FACTS and name not in self.values) for name in names_in(value))

    def unknown_in(self, value: Any) -> list[str]:
        """What a value of a step reads that is not known yet."""
        return sorted(names_in(value) & self.unknown)

    def filled(self, value: Any, session: Session, *, for_command: bool = False) -> Any:
        """The value with its expressions replaced. Only a command may read secrets. Raises OperationFailed."""
        names = names_in(value)
        if not for_command and (secret := sorted(name for name in names if any(secrets_in(self.values.get(name))))):
            raise OperationFailed(
                f"the variable {secret[0]} contains a secret, but is used in a playbook field that forbids secrets",
                "in a playbook, use secrets only in conditions and in `run` commands",
            )
        return evaluate(partial(filled, value), names, self._read(names, session))

    def describe(self, kind: RemoteStep, session: Session) -> str:
        """The arguments of a remote step for the operator, without the words that read a secret."""
        secret = {name for name, value in self.values.items() if any(secrets_in(value))}
        words = [word for value in kind.arguments.values() for word in (value if isinstance(value, list) else [value])]
        return shown([HIDDEN if names_in(word) & secret else shown(self.filled(word, session)) for word in words])

    def truth(self, condition: Expression, session: Session) -> bool:
        """Raises OperationFailed."""
        return evaluate(partial(known_truth, condition), condition.names, self._read(condition.names, session))

    def with_rows(self, kind: CheckStep, session: Session) -> PlaybookVariables:
        """The variables of a check, with the present result of its query if it has one."""
        if kind.query is None:
            return self
        rows = kind.query.rows(session, self.filled(kind.query.values, session))
        session.deadline.renew()  # the time limit applies to each request of a query, not to the whole query
        return self.inside(ROWS, rows)

    def items(self, loop: LoopStep, session: Session, nodes: NodeAccess | None) -> list[Any]:
        """What the loop goes through now, in its order."""
        found: list[Any]
        if loop.noun == MACHINE:
            assert nodes is not None, "a front end that runs such loops gives access to nodes"
            found = machines_of(nodes.machines(), loop.order, session)
        else:
            found = observed(session, [f"{loop.noun}s"], self._projection)[f"{loop.noun}s"]
        if (where := loop.where) is not None:
            outer = self._read(where.names - {loop.variable}, session)
            holds = partial(known_truth, where)
            found = [one for one in found if evaluate(holds, where.names, {**outer, loop.variable: one})]
        return sorted(found, key=ORDERS[loop.noun][loop.order])

    def _read(self, names: frozenset[str], session: Session) -> dict[str, Any]:
        if lost := sorted(name for name in names if secrets_missing(self.values.get(name))):
            hint = "start a new run with `logctl playbook run`"
            raise OperationFailed(
                f"the variable `{lost[0]}` was lost when the playbook run stopped: the output of a step with "
                "hide_output is not saved",
                hint,
            )
        facts = [name for name in names if name in FACTS and name not in self.values]
        return {**self.values, **(observed(session, facts, self._projection) if facts else {})}


def item_name(noun: str, item: Mapping[str, Any]) -> str:
    """How an item of a loop is called: 'broker=2', 'partition=orders:3'."""
    if noun == "partition":
        return f"{noun}={item['topic']}:{item['number']}"
    return f"{noun}={item['id' if noun == 'broker' else 'name']}"
