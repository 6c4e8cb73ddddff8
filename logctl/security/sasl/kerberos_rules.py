"""`sasl.kerberos.principal.to.local.rules`: from a Kerberos principal to the name of a user, as in Apache Kafka.

    RULE:[2:$1@$0](.*@PARTNER.EXAMPLE)s/@.*//L,DEFAULT

A rule is for principals with so many components. It writes them in its format ($0 is the realm), applies if that
matches the pattern, and then substitutes. DEFAULT is the first component of a principal of the node's own realm.
"""

from __future__ import annotations

import re
from typing import Final

from logctl.common.errors import UsageError
from logctl.security.principal_rules import compiled, expanded, in_case

_SETTING: Final = "sasl.kerberos.principal.to.local.rules"
_RULE: Final = re.compile(
    r"RULE:\[(?P<count>\d):(?P<format>[^]]*)](?:\((?P<pattern>[^)]*)\))?"
    r"(?:s/(?P<old>[^/]*)/(?P<new>[^/]*)/(?P<every>g)?)?/?(?P<case>[LU]?)"
)
_PRINCIPAL: Final = re.compile(r"(?P<components>[^/@\\]+(?:/[^/@\\]+)?)@(?P<realm>[^/@\\]+)")
_COMPONENT: Final = re.compile(r"\$(\d+)")


class KerberosRules:
    """The rules in their order."""

    def __init__(self, text: str, default_realm: str) -> None:
        """Raises UsageError when the text cannot be read."""
        self._default_realm = default_realm
        self._rules = [None if rule == "DEFAULT" else _parsed(rule) for rule in map(str.strip, text.split(",")) if rule]

    def name_of(self, principal: str) -> str | None:
        """None when no rule applies, or the first that does leaves a '/' or '@' in the name."""
        found = _PRINCIPAL.fullmatch(principal)
        if found is None:
            return None
        parts = [found["realm"], *found["components"].split("/")]
        by_default = parts[1] if parts[0] == self._default_realm else None
        for rule in self._rules:
            if name := by_default if rule is None else _applied(rule, parts):
                return None if "/" in name or "@" in name else name
        return None


def _parsed(text: str) -> re.Match[str]:
    rule = _RULE.fullmatch(text)
    if rule is None or any(int(number) > int(rule["count"]) for number in _COMPONENT.findall(rule["format"])):
        raise UsageError(
            f"{_SETTING}: {text!r} is not a valid rule",
            "a Kerberos principal mapping rule is DEFAULT or RULE:[N:FORMAT](PATTERN)s/OLD/NEW/",
        )
    for pattern in filter(None, rule.group("pattern", "old")):
        compiled(pattern, _SETTING)
    return rule


def _applied(rule: re.Match[str], parts: list[str]) -> str | None:
    if int(rule["count"]) != len(parts) - 1:
        return None
    name = _COMPONENT.sub(lambda number: parts[int(number[1])], rule["format"])
    if rule["pattern"] is not None and not compiled(rule["pattern"], _SETTING).fullmatch(name):
        return None
    if rule["old"] is not None:
        old = compiled(rule["old"], _SETTING)
        name = old.sub(lambda found: expanded(rule["new"], found), name, count=0 if rule["every"] else 1)
    return in_case(name, rule["case"])
