"""Reads the entries of the sections `topics`, `acls`, `quotas` and `users`."""

from __future__ import annotations

from typing import Any, NamedTuple

from logctl.admin.acls.rules import Rule, pattern_meant, word_from
from logctl.admin.changes.documents import Value
from logctl.admin.quotas.quotas import DEFAULT, ChangeQuota, Subject, in_order, parse_limit
from logctl.admin.state.acl_presets import preset_rules
from logctl.admin.state.declared_topic import DeclaredTopic, declared_setting
from logctl.admin.topics.changes import CreateTopic
from logctl.admin.users import users
from logctl.client.admin.users import MECHANISMS
from logctl.common.errors import UsageError
from logctl.security.acl import CLUSTER_NAME


class DeclaredUser(NamedTuple):
    """A user that shall exist. `password`: where it is found when it has to be set. With `iterations` None, an
    existing credential keeps its count."""

    name: str
    mechanisms: tuple[str, ...] = ()
    password: str | None = None
    iterations: int | None = None

    def __str__(self) -> str:
        return self.name


class DeclaredQuota(NamedTuple):
    subject: Subject
    limits: dict[str, float]

    def __str__(self) -> str:
        return str(self.subject)


def read_topic(value: Value) -> list[DeclaredTopic]:
    fields = value.fields(("name", "partitions", "replication_factor", "configs", "description"), required=("name",))
    counts = {name: fields[name].whole(1) for name in ("partitions", "replication_factor") if name in fields}
    configs = None
    if "configs" in fields:
        configs = {
            name: declared_setting(name, entry.value_text(), entry) for name, entry in fields["configs"].pairs().items()
        }
    topic = DeclaredTopic(fields["name"].text(), counts.get("partitions"), counts.get("replication_factor"), configs)
    check_entry(value, CreateTopic(topic.name))
    return [
        topic._replace(description=" ".join(fields["description"].text().split())) if "description" in fields else topic
    ]


def read_rules(value: Value) -> list[Rule]:
    if is_preset(value):
        return preset_rules(value)
    required = ("principal", "resource_type", "operation")
    fields = value.fields((*Rule._fields, "name"), required, restricting=("host", "permission"))
    kind = _word(fields["resource_type"], "resource type")
    if kind != "cluster" and "resource_name" not in fields:
        raise value.wrong("resource_name is missing", "set the ACL's resource_name to a name, or to '*' for any name")
    name = fields["resource_name"].text() if "resource_name" in fields else CLUSTER_NAME
    pattern = _word(fields["pattern_type"], "pattern type") if "pattern_type" in fields else None
    if pattern is None:
        pattern = _literal(fields.get("resource_name", value), kind, name)
    permission = _word(fields["permission"], "permission") if "permission" in fields else "allow"
    host = fields["host"].text() if "host" in fields else "*"
    operations = fields["operation"].each() if fields["operation"].is_list else [fields["operation"]]
    rules = [
        Rule(fields["principal"].text(), host, kind, name, pattern, _word(one, "operation"), permission)
        for one in operations
    ]
    for rule in rules:
        check_entry(value, rule)
    return rules


def _literal(value: Value, kind: str, name: str) -> str:
    try:
        return pattern_meant([(kind, name)], None)
    except UsageError as error:
        raise value.wrong(error.message, error.hint.replace("--pattern prefixed", "pattern_type: prefixed")) from None


def _word(value: Value, what: str) -> str:
    text = value.text()
    try:
        return word_from(what, text)
    except UsageError as error:
        raise value.wrong(error.message, error.hint) from None


def read_quota(value: Value) -> list[DeclaredQuota]:
    fields = value.fields(("user", "client_id", "ip", "limits"), ("limits",), restricting=("user", "client_id"))
    named = {"user": "user", "client_id": "client-id", "ip": "ip"}
    subject = Subject(in_order((kind, _entity_name(fields[name])) for name, kind in named.items() if name in fields))
    limits: dict[str, float] = {}
    for key, one in fields["limits"].pairs().items():
        text = one.text()
        try:
            limits[key] = parse_limit(key, text)
        except UsageError as error:
            raise one.wrong(error.message, error.hint) from None
    check_entry(value, ChangeQuota(subject, dict(limits)))
    return [DeclaredQuota(subject, limits)]


def _entity_name(value: Value) -> str | None:
    """Return the entity's name, or None for the default entity. A client that is itself named <default> is written
    {name: <default>}."""
    if value.is_mapping:
        return value.fields(("name",), required=("name",))["name"].text()
    return None if value.text() == DEFAULT else value.text()


def read_user(value: Value) -> list[DeclaredUser]:
    fields = value.fields(DeclaredUser._fields, required=("name",), restricting=("mechanisms",))
    mechanisms = tuple(one.upper() for one in fields["mechanisms"].texts()) if "mechanisms" in fields else ()
    if "mechanisms" in fields and not mechanisms:
        raise fields["mechanisms"].wrong("the list is empty", "name a mechanism, or remove the field")
    iterations = fields["iterations"].whole(1) if "iterations" in fields else users.DEFAULT_ITERATIONS
    password = fields["password"].text() if "password" in fields else None
    user = DeclaredUser(fields["name"].text(), mechanisms, password, iterations if "iterations" in fields else None)
    for mechanism in mechanisms or MECHANISMS:
        check_entry(value, users.CreateUser(user.name, users.Credential(password or "env:ANY", mechanism, iterations)))
    return [user]


def check_entry(value: Value, operation: Any) -> None:
    """Parse it with the function of its kind; errors get its position in the file."""
    try:
        operation.check()
    except UsageError as error:
        raise value.wrong(error.message, error.hint) from None


def is_preset(entry: Value) -> bool:
    return entry.has_field("preset")
