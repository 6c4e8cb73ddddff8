"""The forms that move replicas: of topics or partitions to chosen brokers, for a goal, and off a node."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import UsageError
from logctl.tui.forms.fields import (
    ANY_COMMA,
    COMMA_BEFORE_TOPIC,
    FieldKind,
    FieldValues,
    FormField,
    text_or_none,
    texts_of,
)
from logctl.tui.forms.form import HandMadeForm, first_empty, require
from logctl.tui.forms.names import list_names
from logctl.tui.forms.tasks import Arguments, FormRequest, change_request
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session

_THROTTLE: Final = FormField(
    "throttle",
    "Throttle",
    help="Replication limit in bytes/s per broker, such as 50MiB; 'auto' adapts to the load; 'none' is full speed.",
    placeholder="auto",
    names="throttle",
)
_TYPE_IDS: Final = "Type the ids, such as 2,3, and press enter."
_GRID_ROWS: Final = 8
_GOALS: Final = {
    "bytes": "size",
    "replicas": "replicas",
    "rate": "write rate",
    "leaders": "leaders",
    "bytes,rate": "size+rate",
}
_NODE_ACTIONS: Final = {"node drain": "drain", "node decommission": "decommission", "node restart": "restart"}
_NODE_HELP: Final = {
    "node drain": "Move the node's replicas to the other brokers. The node keeps running.",
    "node decommission": "Remove the node from the cluster permanently.",
    "node restart": "Stop and start a node, and wait until its replicas are in sync.",
}


def _broker_ids(given: Any) -> tuple[str, ...]:
    return tuple(part.strip() for text in texts_of(given) for part in text.split(","))


def _broker_options(known: Sequence[str], given: Sequence[str]) -> dict[str, str]:
    return {broker: broker for broker in sorted({*known, *given}, key=lambda broker: (len(broker), broker))}


class _GridForm(HandMadeForm):
    """A form whose effect ends with the grid of partitions by brokers."""

    effect_height = 10
    left_out = ("racks", "fullest-disk", "broker-load", "broker-chart", "rates-incomplete")

    def plan_lines(self, session: Session, plan: Plan, width: int) -> list[Line]:
        from logctl.admin.moves.journalled import grid_moves
        from logctl.tui.dialogs.preview_text import grid_lines

        moves = grid_moves(plan)
        return grid_lines(moves, width, _GRID_ROWS) if moves else super().plan_lines(session, plan, width)


class TopicMoveForm(_GridForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        if "topic" not in given:
            raise UsageError("this form moves topics, and none was named")
        self._given_brokers = _broker_ids(given.get("to_brokers"))
        factor = given.get("replication_factor")
        values = {"topic": texts_of(given.get("topic")), "to_brokers": self._given_brokers}
        self.title, self.first_field = "Move topics", first_empty(values, "topic", "to_brokers")
        return {
            **values,
            "replication_factor": text_or_none(factor.get("*") if isinstance(factor, Mapping) else factor),
            "throttle": text_or_none(given.get("throttle")),
        }

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"broker": partial(list_names, "broker")}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        topics = "The topics to move: names, or shell patterns such as order*."
        brokers = f"{_TYPE_IDS} Replicas and leaders are spread evenly over these brokers and their racks."
        factor = "The number of replicas of each partition. Without brokers, any broker may get a replica."
        options = _broker_options(self.facts.get("broker", ()), self._given_brokers)
        return [
            FormField("topic", "Topics", FieldKind.LIST, topics, names="topic", comma=ANY_COMMA),
            FormField("to_brokers", "To brokers", FieldKind.TOGGLES, brokers, options=options),
            FormField("replication_factor", "Replication", help=factor, placeholder="unchanged"),
            _THROTTLE,
        ]

    def request(self, values: FieldValues) -> FormRequest:
        brokers = (",".join(values["to_brokers"]),) if values["to_brokers"] else None
        return change_request("reassign execute", **{**values, "to_brokers": brokers})

    def check(self, values: FieldValues) -> None:
        require(values, "topic", "name the topics to move")
        if values["replication_factor"] is None:
            require(values, "to_brokers", "choose the brokers, or another replication factor")


class MoveForm(_GridForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        self._given_brokers = _broker_ids(given.get("to"))
        values = {"partitions": texts_of(given.get("partitions")), "to": self._given_brokers}
        self.title, self.first_field = "Move partitions", first_empty(values, "partitions", "to")
        return {**values, "throttle": text_or_none(given.get("throttle"))}

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"broker": partial(list_names, "broker")}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        partitions = "The topics or partitions to move, such as orders or orders:0,1."
        brokers = (
            f"{_TYPE_IDS} Each partition gets a replica on every chosen broker; the first is the preferred leader."
        )
        options = _broker_options(self.facts.get("broker", ()), self._given_brokers)
        return [
            FormField("partitions", "Partitions", FieldKind.LIST, partitions, names="topic", comma=COMMA_BEFORE_TOPIC),
            FormField("to", "To brokers", FieldKind.TOGGLES, brokers, options=options),
            _THROTTLE,
        ]

    def request(self, values: FieldValues) -> FormRequest:
        return change_request("reassign move", **{**values, "to": ",".join(values["to"]) or None})

    def check(self, values: FieldValues) -> None:
        require(values, "partitions", "name the partitions to move")
        require(values, "to", "choose the brokers to move the partitions to")


class RebalanceForm(_GridForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        self._given_brokers = _broker_ids(given.get("drain"))
        self.title, self.first_field = "Balance or drain brokers", "goal"
        by = given.get("balance") if given.get("balance") in _GOALS else "leaders" if given.get("leaders") else "bytes"
        goal = "drain" if self._given_brokers or ("drain" in given and "balance" not in given) else "balance"
        texts = {name: text_or_none(given.get(name)) for name in ("rates_over", "throttle")}
        leaders = by != "leaders" and bool(given.get("leaders"))
        return {"goal": goal, "by": by, "leaders": leaders, "drain": self._given_brokers, **texts}

    def lookups(self) -> Mapping[str, Callable[[Session], Any]]:
        return {"node": partial(list_names, "node")}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        drains = values["goal"] == "drain"
        goals = {"balance": "balance", "drain": "drain"}
        about = "Balance the load across brokers, or move all replicas off some brokers."
        drained = f"{_TYPE_IDS} All replicas move off these brokers."
        brokers = _broker_options(self.facts.get("node", ()), self._given_brokers)
        return [
            FormField("goal", "Goal", FieldKind.CHOICE, about, options=goals),
            FormField(
                "by",
                "Even out",
                FieldKind.CHOICE,
                "The measure of load that balancing makes about equal on all brokers.",
                "",
                _GOALS,
                is_hidden=drains,
            ),
            FormField(
                "leaders",
                "Leaders too",
                FieldKind.SWITCH,
                "Also choose the preferred leaders so that each broker leads about the same traffic.",
                is_hidden=drains or "rate" not in values["by"],
            ),
            FormField(
                "rates_over",
                "Rates over",
                help="The past period whose mean rates are balanced, such as 15m or 24h.",
                placeholder="1h",
                is_hidden=drains or "rate" not in values["by"],
            ),
            FormField("drain", "Brokers", FieldKind.TOGGLES, drained, "", brokers, is_hidden=not drains),
            _THROTTLE,
        ]

    def request(self, values: FieldValues) -> FormRequest:
        goal: dict[str, Any] = {"leaders": True} if values["by"] == "leaders" else {"balance": values["by"]}
        if "rate" in values["by"]:
            goal |= {name: values[name] for name in ("leaders", "rates_over")}
        if values["goal"] == "drain":
            goal = {"drain": values["drain"]}
        return change_request("reassign execute", throttle=values["throttle"], **goal)

    def check(self, values: FieldValues) -> None:
        if values["goal"] == "drain":
            require(values, "drain", "choose the brokers to drain")


class NodeForm(_GridForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        nodes = texts_of(given.get("nodes", given.get("node")))
        values: dict[str, Any] = {"node": nodes[0] if nodes else None, "action": name}
        values |= {name: text_or_none(given.get(name)) for name in ("throttle", "data")}
        values |= {name: given.get(name) is True for name in ("cordon", "blocking")}
        self.title, self.first_field = "Drain, remove or restart a node", first_empty(values, "node", "action")
        return values | {"drain": given.get("drain") is True or name != "node decommission"}

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        taken = self._taken(values)
        optional = [
            FormField("drain", "Drain first", FieldKind.SWITCH, "Before removing the node, move its replicas off it."),
            _THROTTLE,
            FormField("cordon", "Cordon", FieldKind.SWITCH, "Keep new replicas off the broker until `node undrain`."),
            FormField(
                "blocking",
                "Allow outage",
                FieldKind.SWITCH,
                "Restart the node even if partitions become unavailable.",
            ),
            FormField("data", "Data folder", help="The folder given to `logctl up --data`.", placeholder="default"),
        ]
        return [
            FormField("node", "Node", help="The node's numeric id (node.id), such as 1.", names="node"),
            FormField("action", "Action", FieldKind.CHOICE, _NODE_HELP[values["action"]], options=_NODE_ACTIONS),
            *(field._replace(is_hidden=field.name not in taken) for field in optional),
        ]

    def _taken(self, values: FieldValues) -> tuple[str, ...]:
        """The arguments of the chosen action."""
        if values["action"] == "node decommission":
            return ("drain", "data", *(("throttle",) if values["drain"] else ()))
        return ("throttle", "cordon") if values["action"] == "node drain" else ("blocking", "data")

    def request(self, values: FieldValues) -> FormRequest:
        node = {"nodes": texts_of(values["node"])} if values["action"] == "node restart" else {"node": values["node"]}
        return change_request(values["action"], **node, **{name: values[name] for name in self._taken(values)})

    def check(self, values: FieldValues) -> None:
        require(values, "node", "name the node")

    def plan_lines(self, session: Session, plan: Plan, width: int) -> list[Line]:
        """Return the steps that remove or restart the node, then the grid."""
        if not any(step.action == "replicas.move" for step in plan.steps):
            return super().plan_lines(session, plan, width)
        steps = (step for step in plan.steps if step.action.startswith(("voter", "broker", "node")))
        return [*([(step.sentence, "")] for step in steps), *super().plan_lines(session, plan, width)]
