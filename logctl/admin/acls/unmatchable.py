"""Finds the names in an ACL that match no client or resource."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from logctl.admin.acls.name_mismatch import NameMismatch, subject_mismatch
from logctl.admin.acls.rules import ANYONE, ANYWHERE, Rule
from logctl.client.names import legal
from logctl.security.distinguished_name import brokers_spelling
from logctl.security.quotas import user_of
from logctl.wire.addresses import java_spelling, network_of


def acl_mismatches(rule: Rule) -> Iterator[NameMismatch]:
    """Yield why the ACL would miss the clients or resources that it seems to name."""
    if rule.host != ANYWHERE and network_of(rule.host) is None:
        yield NameMismatch("the ACL's host is not an IP address or range, and ACLs never match host names")
    elif rule.host != java_spelling(rule.host):
        reason = f"Apache Kafka matches the ACL's host only when written as {java_spelling(rule.host)}"
        yield NameMismatch(reason, is_conditional=True)
    if any(name != name.strip() for name in (*rule.principal.split(":", 1), rule.resource_name)):
        yield NameMismatch(
            "the principal or resource name begins or ends with white space, which counts as part of the name"
        )
    yield from _principal_mismatches(rule.principal)
    yield from _resource_mismatches(rule)


def principal_warnings(principals: Iterable[str]) -> tuple[str, ...]:
    """Return a warning for each principal that would miss the client that it seems to name."""
    return tuple(str(mismatch) for principal in principals for mismatch in _principal_mismatches(principal))


def _principal_mismatches(principal: str) -> Iterator[NameMismatch]:
    kind, _, name = principal.partition(":")
    if kind != "User" and kind.lower() == "user":
        yield NameMismatch(
            f"{principal} matches no user, because the type is case-sensitive", f"write User:{name}", True
        )
    elif kind != "User":
        reason = f"only a custom principal builder or authorizer knows the type {kind}"
        yield NameMismatch(reason, f"users are User:{name}", is_conditional=True)
    elif name.lower().startswith("user:"):
        yield NameMismatch(f"{principal} names a user called {name}", f"write User:{user_of(name)}")
    elif ",user:" in name.lower().replace(" ", ""):
        yield NameMismatch(f"{principal} is one principal, not a list", "name each principal separately", True)
    elif (spelling := brokers_spelling(name)) != name:
        yield subject_mismatch(f"User:{spelling}")
    elif "*" in name and principal != ANYONE:
        yield NameMismatch(f"{principal} is the literal name of one user, not a pattern", f"every user is {ANYONE}")


def _resource_mismatches(rule: Rule) -> Iterator[NameMismatch]:
    kind, name, is_prefix = rule.resource_type, rule.resource_name, rule.pattern_type == "prefixed"
    if name == "*":
        if is_prefix:
            hint = f"to match every {kind}, use the name '*' with the pattern type literal"
            yield NameMismatch("the prefix '*' matches only names that start with an asterisk", hint, True)
    elif kind == "topic" and "," in name:
        hint = "name each topic separately: " + " ".join(f"--topic {part.strip()}" for part in name.split(",") if part)
        yield NameMismatch(f"{name} is one name, which no topic can have, and not a list", hint, True)
    elif kind == "topic" and not legal(name) and not (is_prefix and name in (".", "..")):
        hint = "a topic name has only letters, digits, '.', '_' and '-'"
        yield NameMismatch(f"no topic name can {'start with' if is_prefix else 'be'} {name!r}", hint, True)
    elif kind == "user" and ":" not in name and not (is_prefix and "User".startswith(name)):
        yield NameMismatch(f"the resource of a user is named by its principal, not {name}", f"write User:{name}", True)
    elif kind in ("group", "transactional-id") and "," in name:
        yield NameMismatch(f"{name} is the name of one {kind}, not a list", f"name each {kind} separately")
