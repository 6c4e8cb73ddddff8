"""The form that grants ACLs: single operations on a resource, or what a consumer or a producer needs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.access.acl_rules import OPERATIONS, Rule
from logctl.admin.wording import counted
from logctl.common.errors import LogctlError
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
from logctl.tui.forms.names import list_names
from logctl.tui.forms.tasks import Arguments, ChangeTask, FormRequest, change_request
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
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
    effect_height = 5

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

    def effect(self, session: Session, request: FormRequest, width: int) -> list[Line]:
        from logctl.admin.access.acls import Grant
        from logctl.admin.runner import plan_change

        assert isinstance(request.task, ChangeTask)
        grant = request.task.operation(request.arguments)
        assert isinstance(grant, Grant)
        plan = plan_change(session, grant).plan
        granted: dict[tuple[str, str, str], list[str]] = {}
        for rule in grant.rules:
            granted.setdefault((rule.permission, rule.principal, rule.resource), []).append(rule.operation)
        lines: list[Line] = [
            [
                (f"{principal} ", ""),
                ("may", GOOD) if permission == "allow" else ("may not", ALERT),
                (f" {_verbs(operations)} {resource}", ""),
            ]
            for (permission, principal, resource), operations in granted.items()
        ]
        existing = len(grant.rules) - len(plan.changes)
        remark = f"the cluster already has {existing} of {counted(len(grant.rules), 'requested ACL')}"
        remarks: list[Line] = [[(remark, MUTED)]] if existing else []
        warnings = [*_unknown_names(session, grant.rules), *plan.warnings]
        return [*lines, *([(warning, WARNING)] for warning in warnings), *remarks]


def _unknown_names(session: Session, rules: Sequence[Rule]) -> Iterator[str]:
    """An ACL may precede its topic or group, but the name may also be incomplete or misspelt."""
    for kind in ("topic", "group"):
        literal = [rule for rule in rules if rule.resource_type == kind and rule.pattern_type == "literal"]
        if named := {rule.resource_name for rule in literal} - {"*"}:
            with suppress(LogctlError):  # a user may grant access without the right to list the names
                yield from (f"no {kind} {name} exists yet" for name in sorted(named - {*list_names(kind, session)}))


def _resource(values: FieldValues) -> str:
    return "topic" if values["role"] in (_CONSUMER, _PRODUCER) else str(values["resource"])


def _operations(resource: str) -> tuple[str, ...]:
    return (*OPERATIONS[resource.replace("_", "-")], "all")


def _verbs(operations: Sequence[str]) -> str:
    return "do anything with" if "all" in operations else ", ".join(operations)
