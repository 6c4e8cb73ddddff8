"""Checks the patterns of a scope against the resources that exist or are declared."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from typing import Any

from logctl.admin.acls.rules import Rule
from logctl.common.patterns import EVERYTHING, PatternFinding, checked_patterns


def scope_findings(
    patterns: Iterable[Any] | None, noun: str, resources: Collection[Rule | str], option: str = ""
) -> Iterator[PatternFinding]:
    """Yield the findings about one kind's patterns, which are texts or RulePatterns. '*' has none.

    Raises UsageError for a regular expression."""
    rules = [resource for resource in resources if isinstance(resource, Rule)]
    patterns = [pattern for pattern in patterns or () if pattern != EVERYTHING]
    names = (resource for resource in resources if isinstance(resource, str))
    yield from checked_patterns((pattern for pattern in patterns if isinstance(pattern, str)), names, noun, option)
    for pattern in (pattern for pattern in patterns if not isinstance(pattern, str)):
        fields = {name: text for name, text in pattern._asdict().items() if text != EVERYTHING}
        findings = [
            finding
            for name, text in fields.items()
            for finding in checked_patterns([text], (getattr(rule, name) for rule in rules), noun, option)
        ]
        yield from findings
        if fields and not findings and not any(map(pattern.covers, rules)):
            text = " with ".join(fields.values())
            yield PatternFinding(text, f"no {noun} matches {f'{option} {text}'.lstrip()}", is_unmatched=True)
