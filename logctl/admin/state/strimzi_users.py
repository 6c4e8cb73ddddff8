"""Reads the ACLs and the quota of Strimzi's KafkaUser, with the names and defaults of Strimzi's User Operator."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.acls.rules import ANYWHERE, CLUSTER_NAME, OPERATIONS, Rule, word_from
from logctl.admin.changes.documents import Value
from logctl.admin.quotas.quotas import Quota, Subject, parse_limit
from logctl.common.errors import UsageError

USERS_OPTION: Final = "--strimzi-users"
_TLS_PREFIX: Final = "CN="
_NAME_PREFIXES: Final = {"tls": _TLS_PREFIX, "tls-external": _TLS_PREFIX, "scram-sha-512": ""}
_RESOURCES: Final = {"topic": "topic", "group": "group", "cluster": "cluster", "transactionalId": "transactional-id"}
_PATTERNS: Final = {"literal": "literal", "prefix": "prefixed"}
_PERMISSIONS: Final = {"allow": "allow", "deny": "deny"}
_OPERATIONS: Final = {
    name: word_from("operation", name)
    for name in (
        *("Read", "Write", "Create", "Delete", "Alter", "Describe"),
        *("ClusterAction", "AlterConfigs", "DescribeConfigs", "IdempotentWrite", "All"),
    )
}
_LIMITS: Final = {
    "producerByteRate": "producer_byte_rate",
    "consumerByteRate": "consumer_byte_rate",
    "requestPercentage": "request_percentage",
    "controllerMutationRate": "controller_mutation_rate",
}


class KafkaUser(NamedTuple):
    """A KafkaUser resource. If it `is_skipped`, the user's ACLs and quota stay as they are."""

    name: str
    where: str
    is_skipped: bool = False

    def resource_keys(self) -> Iterator[tuple[str, str]]:
        """Yield the `user_key` of the user's resources. Strimzi manages both NAME and CN=NAME for each user."""
        yield "users", self.name
        for name in (self.name, _TLS_PREFIX + self.name):
            yield "acls", f"User:{name}"
            yield "quotas", str(_subject(name))


KafkaUsers = Mapping[tuple[str, str], KafkaUser]


def user_key(kind: str, resource: Rule | str) -> tuple[str, str]:
    """Return the key in `KafkaUsers` for an ACL, a quota or a SCRAM user."""
    return kind, resource.principal if isinstance(resource, Rule) else resource


def declared_access(name: str, spec: Value, omit: Callable[[Value, str], None]) -> Iterator[tuple[Rule | Quota, Value]]:
    """Yield each ACL once, and the quota, with their positions. `omit` gets what is left out. Raises UsageError."""
    fields = spec.fields(("authentication", "authorization", "quotas", "template"))
    if login := fields.get("authentication"):
        name = _choice(login.fields(login.pairs(), required=("type",))["type"], _NAME_PREFIXES) + name
    if "authorization" in fields:
        authorization = fields["authorization"].fields(("type", "acls"), required=("type", "acls"))
        _choice(authorization["type"], {"simple": "simple"})
        rules = {rule: entry for entry in authorization["acls"].each() for rule in _rules(f"User:{name}", entry)}
        for rule, entry in rules.items():
            if rule.operation in ("all", *OPERATIONS[rule.resource_type]):
                yield rule, entry
            else:
                omit(entry, f"an ACL for {rule.operation} on a {rule.resource_type} has no effect, and is not applied")
    if "quotas" in fields and (limits := dict(_limits(fields["quotas"]))):
        yield Quota(_subject(name), limits), fields["quotas"]


def _rules(principal: str, entry: Value) -> Iterator[Rule]:
    fields = entry.fields(("resource", "type", "host", "operation", "operations"), ("resource",), ("type", "host"))
    if "operation" in fields and "operations" in fields:
        raise fields["operation"].wrong("the ACL also has `operations`", "move the operation into that list")
    if "operation" not in fields and "operations" not in fields:
        raise entry.wrong("operations is missing")
    resource = _resource(fields["resource"])
    host = fields["host"].text() if "host" in fields else ANYWHERE
    permission = _choice(fields["type"], _PERMISSIONS) if "type" in fields else "allow"
    for operation in fields["operations"].each() if "operations" in fields else [fields["operation"]]:
        yield Rule(principal, host, *resource, _choice(operation, _OPERATIONS), permission)


def _resource(value: Value) -> tuple[str, str, str]:
    """Return the type, name and pattern type. Strimzi ignores the name and pattern type of the cluster."""
    fields = value.fields(("type", "name", "patternType"), required=("type",))
    if (kind := _choice(fields["type"], _RESOURCES)) == "cluster":
        return kind, CLUSTER_NAME, "literal"
    if "name" not in fields:
        raise value.wrong("name is missing", "give the resource a name, or '*' for any name")
    pattern = _choice(fields["patternType"], _PATTERNS) if "patternType" in fields else "literal"
    return kind, fields["name"].text(), pattern


def _limits(quotas: Value) -> Iterator[tuple[str, float]]:
    for field, value in quotas.fields(_LIMITS).items():
        text = value.text()
        try:
            yield _LIMITS[field], parse_limit(_LIMITS[field], text)
        except UsageError as error:
            raise value.wrong(error.message, f"write a number above zero, or remove {field}") from None


def _subject(user: str) -> Subject:
    return Subject((("user", user),))


def _choice(value: Value, meanings: Mapping[str, str]) -> str:
    if (text := value.text()) not in meanings:
        raise value.wrong(f"{text!r} is not valid here", f"valid values: {', '.join(meanings)}")
    return meanings[text]
