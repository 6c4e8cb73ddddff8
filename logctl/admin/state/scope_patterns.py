"""Matches and checks the patterns of scopes against the resources that exist or are declared."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import islice
from typing import Any

from logctl.admin.acls.rules import Rule
from logctl.common.pattern_index import Fields, PatternIndex
from logctl.common.patterns import EVERYTHING, PatternFinding, checked_patterns
from logctl.common.regex_spelling import shell_spelling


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


def _fields_of(value: Rule | Fields | str) -> Fields:
    """Return the names of a resource that scopes match, or the fields of a pattern."""
    if isinstance(value, Rule):
        return value.principal, value.resource_type, value.resource_name
    return (value,) if isinstance(value, str) else value


class ScopeIndex:
    """All owners' patterns of one kind. The cost of a look-up does not grow with the number of owners."""

    def __init__(self, patterns_by_owner: Mapping[str, Iterable[Fields | str]]) -> None:
        self._names = list(patterns_by_owner)
        self._owners: dict[Fields, list[int]] = {}
        for number, patterns in enumerate(patterns_by_owner.values()):
            for pattern in patterns:
                self._owners.setdefault(_fields_of(pattern), []).append(number)
        self._index = PatternIndex(self._owners)

    def owners_of(self, resource: Rule | str) -> list[str]:
        """Return the owners with a pattern that matches the resource, in the order of the files."""
        numbers = {number for pattern in self._index.matching(_fields_of(resource)) for number in self._owners[pattern]}
        return [self._names[number] for number in sorted(numbers)]

    def samples(self, resources: Iterable[Rule | str]) -> dict[str, list[Rule | str]]:
        """Return for each owner a few resources, for which `scope_findings` has the same result as for all."""
        by_fields = {_fields_of(resource): resource for resource in resources}
        of_pattern = {pattern: [by_fields[names]] for names in by_fields for pattern in self._index.matching(names)}
        for field, texts in enumerate(zip(*self._owners, strict=True)):
            by_name = {names[field]: resource for names, resource in by_fields.items()}
            deciding = _deciding_names(set(texts), by_name)
            for pattern in self._owners:
                of_pattern.setdefault(pattern, []).extend(by_name[name] for name in deciding[pattern[field]])
        samples: dict[str, list[Rule | str]] = {name: [] for name in self._names}
        for pattern, numbers in self._owners.items():
            for number in numbers:
                samples[self._names[number]] += of_pattern[pattern]
        return samples


def _deciding_names(patterns: Collection[str], names: Iterable[str]) -> dict[str, list[str]]:
    """Return for each pattern one match, and the further names that it would match as a regular expression."""
    readings = {pattern: shell_spelling(pattern) or [] for pattern in patterns}
    matched = {text: set[str]() for pattern in patterns for text in (pattern, *readings[pattern])}
    index = PatternIndex((text,) for text in matched)
    for name in names:
        for (text,) in index.matching((name,)):
            matched[text].add(name)
    return {
        pattern: [
            *islice(matched[pattern] & {pattern} or matched[pattern], 1),
            *(name for text in readings[pattern] for name in matched[text] - matched[pattern]),
        ]
        for pattern in patterns
    }
