"""Selects changes by time, topic, principal and kind."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from logctl.admin.acls.rules import ANYONE, rule_of_text
from logctl.admin.past_changes.model import KINDS, ClusterChange
from logctl.client.names import refuse_partitions
from logctl.common.errors import UsageError
from logctl.common.patterns import is_pattern, literal_prefix, matches


class ChangeFilter(NamedTuple):
    """A change must match each given argument, and one of that argument's values. Names may be patterns. A change with
    an interval matches if any part of the interval does."""

    since_ms: int
    until_ms: int | None = None
    topics: Sequence[str] = ()
    principals: Sequence[str] = ()
    kinds: Sequence[str] = ()

    def check(self, present_ms: int) -> None:
        """Raise UsageError for a wrong argument."""
        refuse_partitions(self.topics)
        for kind in self.kinds:
            if kind not in KINDS:
                raise UsageError(f"--kind {kind}: there is no such kind of change", f"choose from: {', '.join(KINDS)}")
        if "" in (*self.topics, *self.principals):
            raise UsageError("the value of --topic or --principal is empty", "give a name, or leave the option out")
        if self.since_ms >= min(present_ms, self.until_ms or present_ms):
            raise UsageError("--since must lie before --until and the present", "write, for example, --since 12h")

    def accepts(self, change: ClusterChange) -> bool:
        return (
            self.since_ms <= change.at_ms
            and (self.until_ms is None or change.earliest_ms <= self.until_ms)
            and (not self.kinds or change.kind in self.kinds)
            and (not self.principals or self._has_principal(change.principal))
            and (not self.topics or self._has_topic(change))
        )

    def _has_principal(self, principal: str) -> bool:
        names = (principal, principal.removeprefix("User:")) if principal else ()
        return principal == ANYONE or any(matches(name, self.principals) for name in names)

    def _has_topic(self, change: ClusterChange) -> bool:
        """Return whether the change is of a chosen topic, or of an ACL that can cover one."""
        if change.kind != "acl":
            return change.kind == "topic" and matches(change.name, self.topics)
        rule = rule_of_text(change.name)
        if rule is None or rule.resource_type != "topic":
            return False
        name, prefixes = rule.resource_name, [literal_prefix(topic) for topic in self.topics]
        if rule.pattern_type != "prefixed":
            return name == "*" or matches(name, self.topics)
        return any(
            prefix.startswith(name) or (is_pattern(topic) and name.startswith(prefix))
            for topic, prefix in zip(self.topics, prefixes, strict=True)
        )
