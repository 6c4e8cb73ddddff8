"""`ssl.principal.mapping.rules`: from the subject of a client certificate to the name of a user, as in Apache Kafka.

    RULE:^CN=(.*?),OU=Services.*$/$1/L,DEFAULT

The first rule whose pattern matches the whole subject gives the name; L and U write it in lower or upper case. DEFAULT
is the subject itself.
"""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.java_patterns import compile_java

SETTING: Final = "ssl.principal.mapping.rules"
_RULE: Final = re.compile(
    r"\s*(?:(?P<default>DEFAULT)|RULE:(?P<pattern>(?:\\.|[^\\/])*)/(?P<name>(?:\\.|[^\\/])*)/(?P<case>[LU]?))?\s*(?:,|$)"
)
_REFERENCE: Final = re.compile(r"\\(.)|\$(\d+)|\$\{(\w+)\}")


class _Rule(NamedTuple):
    """`pattern` is None for DEFAULT."""

    pattern: re.Pattern[str] | None
    name: str = ""
    case: str = ""

    def apply(self, subject: str) -> str | None:
        if self.pattern is None:
            return subject
        found = self.pattern.fullmatch(subject)
        return None if found is None else in_case(expanded(self.name, found), self.case)


class PrincipalRules:
    """The rules in their order."""

    def __init__(self, text: str) -> None:
        """Raises UsageError when the text cannot be read."""
        self._rules = tuple(_parsed(text))

    def name_of(self, subject: str) -> str | None:
        """The user's name; None when no rule matches the subject."""
        return next((name for rule in self._rules if (name := rule.apply(subject)) is not None), None)


def _parsed(text: str) -> list[_Rule]:
    rules, at = [], 0
    while at < len(text):
        found = _RULE.match(text, at)
        if found is None:
            raise UsageError(
                f"{SETTING}: {text[at:]!r} is not a valid rule",
                "a principal mapping rule is DEFAULT or RULE:PATTERN/NAME/[L|U]",
            )
        at = found.end()
        if found["default"]:
            rules.append(_Rule(None))
        elif found["pattern"] is not None:
            pattern = compiled(found["pattern"], SETTING)
            for _, _, name in _REFERENCE.findall(found["name"]):
                if name and name not in pattern.groupindex:
                    raise UsageError(f"{SETTING}: the pattern {found['pattern']!r} has no group named {name}")
            rules.append(_Rule(pattern, found["name"], found["case"]))
    return rules or [_Rule(None)]


def compiled(pattern: str, setting: str) -> re.Pattern[str]:
    """Raises UsageError."""
    try:
        return compile_java(pattern)
    except re.error as error:
        raise UsageError(f"{setting}: the pattern {pattern!r} cannot be read: {error.msg}") from None


def expanded(replacement: str, found: re.Match[str]) -> str:
    """A replacement as Java writes it, with $1 or ${name} for a group."""
    return _REFERENCE.sub(lambda part: part[1] or _group(found, part), replacement)


def in_case(name: str, case: str) -> str:
    return name.lower() if case == "L" else name.upper() if case == "U" else name


def _group(found: re.Match[str], reference: re.Match[str]) -> str:
    """As many digits count as name a group. A reference to a group that the pattern does not have stands for itself."""
    digits, name = reference[2] or "", reference[3]
    if name in found.re.groupindex:
        return found[name] or ""
    for length in range(len(digits), 0, -1):
        if int(digits[:length]) <= found.re.groups:
            return (found[int(digits[:length])] or "") + digits[length:]
    return reference[0]
