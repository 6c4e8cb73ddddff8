"""The form that grants ACLs: single operations on a resource, or what a consumer or a producer needs."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.acls.rules import OPERATIONS
from logctl.admin.listings.wording import counted
from logctl.tui.forms.fields import (
    ANY_COMMA,
    COMMA_BEFORE_USER,
    LAST_COMMA,
    FieldKind,
    FieldValues,
    FormField,
    texts_of,
)
from logctl.tui.forms.form import HandMadeForm, require
from logctl.tui.forms.tasks import Arguments, FormRequest, change_request
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Plan
    from logctl.admin.contexts.session import Session

_CONSUMER: Final = "acl preset consumer"
_PRODUCER: Final = "acl preset producer"
_ROLES: Final = {"allow": "allow", _CONSUMER: "consumer", _PRODUCER: "producer", "deny": "deny"}
_ROLE_HELP: Final = {
    "allow": "Create ACLs that allow the operations you choose on a resource.",
    _CONSUMER: "Consumer access: read and describe on the topics, and read on the consumer group.",
    _PRODUCER: "Producer access: write, describe and create on the topics.",
    "deny": "Create ACLs that deny the operations you choose, even if other ACLs allow them.",
}
_RESOURCES: Final = {"topic": "topic", "group": "group", "cluster": "cluster", "transactional_id": "transactional id"}


class AclForm(HandMadeForm):
    def values_of(self, name: str, given: Arguments) -> dict[str, Any]:
        role = name if name in _ROLES else "deny" if given.get("deny_principal") else "allow"
        resource = next((kind for kind in _RESOURCES if given.get(kind) and name not in _ROLES), "topic")
        self.title, self.first_field = "Grant access", "role" if given.get("principal") else "principal"
        return {
            "principal": texts_of(given.get("deny_principal" if role == "deny" else "principal")),
            "role": role,
            "resource": resource,
            "names": () if resource == "cluster" else texts_of(given.get(resource)),
            "group": texts_of(given.get("group")) if role == _CONSUMER else (),
            "operation": tuple(word for word in texts_of(given.get("operation")) if word in _operations(resource)),
            "prefixed": given.get("pattern") == "prefixed",
        }

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        role, resource = values["role"], _resource(values)
        is_preset, has_names = role in (_CONSUMER, _PRODUCER), resource != "cluster"
        principal = "A user name, or a principal with its type; User:* is everyone."
        prefixed = "Apply the ACLs to every resource whose name starts with the given name."
        operations = {name: name for name in _operations(resource)}
        covered = f"The {_RESOURCES[resource]}s that the ACLs apply to; * stands for all."
        names = FormField("names", "Name", FieldKind.LIST, covered, "name or *")
        comma = ANY_COMMA if resource == "topic" else LAST_COMMA
        names = names._replace(names=resource if resource in ("topic", "group") else "", comma=comma)
        return [
            FormField(
                "principal",
                "Principal",
                FieldKind.LIST,
                principal,
                "user name",
                names="principal",
                comma=COMMA_BEFORE_USER,
            ),
            FormField("role", "Access", FieldKind.CHOICE, _ROLE_HELP[role], options=_ROLES),
            FormField(
                "resource",
                "Resource",
                FieldKind.CHOICE,
                "Choose the type of resource that the ACLs apply to, such as topic or group.",
                "",
                _RESOURCES,
                is_hidden=is_preset,
            ),
            names._replace(label="Topic" if is_preset else "Name", is_hidden=not has_names),
            FormField(
                "group",
                "Group",
                FieldKind.LIST,
                "The consumer group that the principal may use.",
                "name or *",
                names="group",
                is_hidden=role != _CONSUMER,
            ),
            FormField(
                "operation",
                "Operations",
                FieldKind.TOGGLES,
                "Select the ACL's operations, or type a list such as read,describe.",
                "",
                operations,
                is_hidden=is_preset,
            ),
            FormField("prefixed", "As prefix", FieldKind.SWITCH, prefixed, is_hidden=not has_names),
        ]

    def request(self, values: FieldValues) -> FormRequest:
        role, resource = values["role"], _resource(values)
        principals = tuple(name if ":" in name else f"User:{name}" for name in values["principal"])
        arguments: dict[str, Any] = {"deny_principal" if role == "deny" else "principal": principals}
        if resource == "cluster":
            arguments["cluster"] = True
        else:
            arguments |= {resource: values["names"], "pattern": "prefixed" if values["prefixed"] else None}
        if role in (_CONSUMER, _PRODUCER):
            return change_request(role, **arguments, group=values["group"] if role == _CONSUMER else None)
        return change_request("acl grant", **arguments, operation=values["operation"])

    def check(self, values: FieldValues) -> None:
        require(values, "principal", "name a principal")
        if (resource := _resource(values)) != "cluster":
            require(values, "names", f"name a {_RESOURCES[resource]}")
        if values["role"] == _CONSUMER:
            require(values, "group", "the ACLs for a consumer need a consumer group: enter its name")
        elif values["role"] != _PRODUCER:
            require(values, "operation", "choose at least one ACL operation")

    def plan_lines(self, session: Session, plan: Plan, width: int) -> list[Line]:
        """The consequences say what the ACLs do; only the ACLs that already exist are added here."""
        remark = f"the cluster already has {counted(len(plan.notes), 'requested ACL')}"
        return [[(remark, MUTED)]] if plan.notes else []


def _resource(values: FieldValues) -> str:
    return "topic" if values["role"] in (_CONSUMER, _PRODUCER) else str(values["resource"])


def _operations(resource: str) -> tuple[str, ...]:
    return (*OPERATIONS[resource.replace("_", "-")], "all")
