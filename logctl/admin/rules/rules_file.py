"""Reads a rules file. An unknown or empty field is an error, because a misspelt rule would protect nothing."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.documents import Value, read_documents
from logctl.admin.changes.effect import Effect
from logctl.admin.changes.topic_transition import OTHER_TOPICS
from logctl.admin.expressions.expressions import CelNotInstalled, Expression
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.admin.listings.wording import join_names
from logctl.admin.plugins import plugins
from logctl.admin.rules.conditions import TopicCondition, check_rule_types, checked_expression
from logctl.common.errors import LogctlError, UsageError
from logctl.common.patterns import checked_patterns, matches, matches_either_reading

_OF_SERVICES: Final = [ruled.kind for plugin in plugins() for ruled in plugin.ruled_actions]
_KINDS: Final = {f"{kind}s": kind for kind in ("topic", "group", "user", *_OF_SERVICES)}
_SECTIONS: Final = ("protected", "topics")


class ProtectedResources(NamedTuple):
    """An entry of `protected`. `patterns`: shell patterns by kind of resource. `where`: FILE:LINE."""

    patterns: Mapping[str, list[str]]
    only_deletion: bool
    message: str
    where: str

    def covers(self, kind: str, name: str) -> bool:
        return matches_either_reading(name, self.patterns.get(kind, ()))

    def match_remark(self, kind: str, name: str) -> str:
        """Return an explanation if a pattern covers the name only as a regular expression, and otherwise ''."""
        if matches(name, self.patterns.get(kind, ())):
            return ""
        return " (the rule's `.*` matches any text; `[.]*` requires the dot)"


class SiteRules(NamedTuple):
    protected: list[ProtectedResources]
    conditions: list[TopicCondition]


def read_rules(path: str, *, checks_types: bool = False) -> SiteRules:
    """Read and check all documents of the file. Raises UsageError with the line and the field.

    Without `checks_types`, a condition that compares unlike types is accepted here and refuses only the changes that
    it has to judge. A file that earlier releases accepted thus does not block unrelated commands. The same holds for
    every condition in an installation that cannot evaluate CEL."""
    return rules_in(read_documents(path), path, checks_types=checks_types)


def rules_in(values: Iterable[Value], source: str, *, checks_types: bool) -> SiteRules:
    """Do the same as `read_rules` for parsed documents. Rules can refer to no file, variable or secret."""
    rules = SiteRules([], [])
    documents = [document.fields(_SECTIONS, restricting=_SECTIONS) for document in values]
    if not any(documents):
        raise UsageError(f"{source} is empty", "write `protected: []` for a file without rules")
    for sections in documents:
        if "protected" in sections:
            rules.protected.extend(map(_protected, sections["protected"].each()))
        if "topics" in sections:
            rules.conditions.extend(_condition(entry, checks_types) for entry in sections["topics"].each())
    return rules


def _protected(entry: Value) -> ProtectedResources:
    fields = entry.fields((*_KINDS, "against", "message"), ("message",), (*_KINDS, "against"))
    patterns = {kind: _patterns(fields[name], kind) for name, kind in _KINDS.items() if name in fields}
    if not patterns:
        raise entry.wrong("no resource is named", f"add at least one of the fields {', '.join(_KINDS)}")
    against = fields["against"].text() if "against" in fields else "changes"
    if against not in ("changes", "deletion"):
        raise fields["against"].wrong(f"{against!r} must be changes or deletion")
    return ProtectedResources(patterns, against == "deletion", _message(fields["message"]), entry.where)


def _patterns(value: Value, kind: str) -> list[str]:
    patterns = [text.strip() for text in value.texts()]
    for pattern in patterns:
        if (kind == "topic" or not value.is_list) and ("," in pattern or " " in pattern):
            raise value.wrong(f"{pattern!r} looks like several names", "write a list, as in [orders, 'payments-*']")
    try:
        # 'db.*' is accepted, and protects what it matches as a shell pattern or as a regular expression.
        checked_patterns([pattern.replace(".*", "*") for pattern in patterns], (), kind)
    except UsageError as error:
        raise value.wrong(error.message, error.hint) from None
    return [pattern.removeprefix("User:") for pattern in patterns] if kind == "user" else patterns


def _condition(entry: Value, checks_types: bool) -> TopicCondition:
    fields = entry.fields(("require", "when", "message"), ("require", "message"), ("when",))
    when = _expression(fields["when"], checks_types) if "when" in fields else None
    return TopicCondition(_expression(fields["require"], checks_types), when, _message(fields["message"]), entry.where)


def _expression(value: Value, checks_types: bool) -> Expression:
    text = value.text().strip()
    try:
        condition = checked_expression(text)
        if checks_types:
            check_rule_types(condition)
    except LogctlError as error:
        if isinstance(error, CelNotInstalled) and not checks_types:
            return Expression(text, frozenset({"topic"}))
        raise value.wrong(error.message, error.hint) from None
    return condition


def _message(value: Value) -> str:
    return " ".join(value.text().split())


def broken_protections(rules: SiteRules, effects: Iterable[Effect], hidden: Collection[str] = ()) -> Iterator[str]:
    """Yield a sentence for each effect on a protected resource. A hidden topic without a name may be any topic."""
    for (kind, name), deletes in ((effect.resource, effect.deletes) for effect in effects if effect.resource):
        for entry in (entry for entry in rules.protected if deletes or not entry.only_deletion):
            against = " against the deletion of its data" if entry.only_deletion else ""
            reason = f"{entry.message} ({entry.where})"
            if (kind, name) == ("topic", OTHER_TOPICS):
                if patterns := [pattern for pattern in entry.patterns.get(kind, ()) if pattern not in TEAM_TOPICS]:
                    yield f"the change may reach hidden topics, and {join_names(patterns)} is protected: {reason}"
            elif entry.covers(kind, name):
                unseen = ", whose settings this user cannot read," if kind == "topic" and name in hidden else ""
                yield f"{kind} {name}{unseen} is protected{against}{entry.match_remark(kind, name)}: {reason}"
