"""Shell patterns of names: the only code that matches them, and the checks of what an operator wrote.

A pattern matches a whole name, with `*`, `?`, `[a-z]` and `[!a-z]`, and always matches the name that it spells.

A pattern that selects nothing is refused if it can only be a regular expression. That depends on the noun: no topic has
'|', '\\' or ',' in its name, but a group, a user or a subject can have any character.
"""

from __future__ import annotations

import fnmatch
import re
from collections.abc import Callable, Collection, Iterable
from functools import lru_cache
from typing import Final, NamedTuple

from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.common.regex_spelling import (
    literal_spelling,
    looks_like_regex,
    must_be_regex,
    shell_spelling,
    with_literal_dots,
)

EVERYTHING: Final = "*"
_SHOWN_NAMES: Final = 5
_TOPIC_NOUN: Final = re.compile(r"(\w+ )?topic( of .*)?")


def is_pattern(text: str) -> bool:
    """Whether the text has a wildcard. No wildcard is legal in a topic's name."""
    return any(character in text for character in "*?[")


def may_be_pattern(text: str) -> bool:
    """Whether only the existing names can tell a name from a pattern or a regular expression."""
    return is_pattern(text) or must_be_regex(text)


def literal_prefix(pattern: str) -> str:
    """Return the text before the first wildcard."""
    return re.split(r"[*?[]", pattern, maxsplit=1)[0]


def text_matcher(pattern: str) -> Callable[[str], object]:
    """Return a fast test of whole texts, such as the keys of records."""
    return re.compile(text_expression(pattern)).fullmatch


def text_expression(pattern: str) -> str:
    """Return the regular expression of `text_matcher`, which must match a whole text."""
    return f"{fnmatch.translate(pattern)}|{re.escape(pattern)}"


def matches(name: str, patterns: Iterable[str]) -> bool:
    """Whether one of the patterns matches the name, or is the name."""
    return _matcher(tuple(patterns))(name)


def matching(names: Iterable[str], patterns: Iterable[str]) -> list[str]:
    """Return the names that `matches` accepts, in their order."""
    return list(filter(_matcher(tuple(patterns)), names))


def matches_either_reading(name: str, patterns: Iterable[str]) -> bool:
    """As `matches`, but 'db.*' also matches what it would as a regular expression. For rules that hide data."""
    return any(matches(name, (pattern, *_regex_reading(pattern))) for pattern in patterns)


@lru_cache(maxsize=256)
def _matcher(patterns: tuple[str, ...]) -> Callable[[str], bool]:
    names = frozenset(patterns)
    wildcards = re.compile("|".join(map(fnmatch.translate, filter(is_pattern, patterns))) or "(?!)").match
    return lambda name: name in names or wildcards(name) is not None


@lru_cache(maxsize=256)
def _regex_reading(pattern: str) -> tuple[str, ...]:
    """Return what a pattern with '.*' would mean as a regular expression, as shell patterns."""
    return tuple(shell_spelling(pattern) or ()) if ".*" in pattern else ()


# -- checks ----------------------------------------------------------------------------------------------------------


class PatternFinding(NamedTuple):
    """What the operator must hear about a pattern. `is_regex`: it can only be meant as a regular expression.
    `is_unmatched`: it selects nothing. `is_ambiguous`: as a regular expression it would select other names."""

    pattern: str
    message: str
    hint: str = ""
    is_regex: bool = False
    is_unmatched: bool = False
    is_ambiguous: bool = False

    @property
    def sentence(self) -> str:
        return f"{self.message}; {self.hint}" if self.hint else self.message

    def refusal(self, hint: str = "") -> LogctlError:
        """Return the error of a command that cannot go on. `hint` is used if the finding has none."""
        return (UsageError if self.is_regex else OperationFailed)(self.message, self.hint or hint)


def pattern_findings(
    patterns: Iterable[str], names: Iterable[str], noun: str, option: str = ""
) -> list[PatternFinding]:
    """Return the findings about the patterns, given all existing names. `option` says where the patterns stand."""
    existing = dict.fromkeys(names)
    unknown = (pattern for pattern in dict.fromkeys(patterns) if pattern not in existing)
    return list(filter(None, (_finding(pattern, existing, noun, option) for pattern in unknown)))


def checked_patterns(
    patterns: Iterable[str], names: Iterable[str], noun: str, option: str = ""
) -> list[PatternFinding]:
    """As `pattern_findings`, but raises UsageError for a regular expression."""
    findings = pattern_findings(patterns, names, noun, option)
    for finding in findings:
        if finding.is_regex:
            raise finding.refusal()
    return findings


def refuse_regexes(patterns: Iterable[str], option: str = "", names: Iterable[str] = ()) -> None:
    """For names as plain as topics': raises UsageError for a regular expression or a list, unless it selects one of
    the `names` as a shell pattern."""
    checked_patterns(patterns, names, "topic", option)


def report_patterns(
    patterns: Iterable[str], names: Iterable[str], noun: str, warn: Callable[[str], None], option: str = ""
) -> None:
    """Warn of each finding. Raises UsageError for a regular expression. A missing exact name is left to the caller,
    and '*' is not reported, since it stands for "all" also where there is nothing."""
    for finding in checked_patterns(patterns, names, noun, option):
        if is_pattern(finding.pattern) and finding.pattern != EVERYTHING:
            warn(finding.sentence)


def report_listed(patterns: Iterable[str], names: Iterable[str], noun: str, warn: Callable[[str], None]) -> None:
    """As `report_patterns`, where a missing exact name is no error and is reported too."""
    for finding in checked_patterns(patterns, names, noun):
        if finding.pattern != EVERYTHING:
            warn(finding.sentence)


def require_matches(
    patterns: Iterable[str], names: Iterable[str], noun: str, option: str = "", hint: str = ""
) -> list[str]:
    """Raises UsageError for a regular expression, and OperationFailed for any pattern without a match.
    Returns the warnings about the other patterns."""
    findings = checked_patterns(patterns, names, noun, option)
    for finding in findings:
        if finding.is_unmatched:
            raise finding.refusal(hint or f"run {Command(t'{noun} list')} to list the {noun}s")
    return [finding.sentence for finding in findings]


def _finding(pattern: str, existing: Collection[str], noun: str, option: str) -> PatternFinding | None:
    selected = set(matching(existing, [pattern])) if is_pattern(pattern) else set()
    label = f"{option} {pattern}".lstrip()
    is_topic = _TOPIC_NOUN.fullmatch(noun) is not None
    if not selected and (looks_like_regex if is_topic else must_be_regex)(pattern):
        return _regex_finding(pattern, label, None if is_topic else literal_spelling(pattern))
    unmatched = "" if selected else f"no {noun} matches {label}"
    if unmatched and looks_like_regex(pattern):
        spelling = [] if "\\" in pattern else shell_spelling(pattern) or []
        hint = "in a shell pattern, only *, ? and [...] are special"
        hint += f": for a list or a regular expression, write {_quoted(spelling)}" if spelling else ""
        is_ambiguous = any(name in existing for name in spelling) and not is_pattern(pattern)
        return PatternFinding(pattern, unmatched, hint, is_unmatched=True, is_ambiguous=is_ambiguous)
    reading = _regex_reading(pattern)
    if others := sorted(set(matching(existing, reading)) - selected):
        more = f" and {len(others) - _SHOWN_NAMES:,} more" if len(others) > _SHOWN_NAMES else ""
        message = (
            f"{f'{unmatched}, which' if unmatched else label} is a shell pattern; as a regular expression it would "
            f"{'also ' if selected else ''}match {', '.join(others[:_SHOWN_NAMES])}{more}"
        )
        hint = f"write {_quoted(reading)} to match these too, or '{with_literal_dots(pattern)}' for a literal dot"
        return PatternFinding(pattern, message, hint, is_unmatched=not selected, is_ambiguous=True)
    return PatternFinding(pattern, unmatched, is_unmatched=True) if unmatched else None


def _regex_finding(pattern: str, label: str, literal: str | None) -> PatternFinding:
    spelling = shell_spelling(pattern)
    hint = (
        f"write {_quoted(spelling)}"
        if spelling
        else "no shell pattern selects the same names: give the names, or patterns with *, ? and [0-9]"
    )
    hint += f"; if the characters are part of the names, write '{literal}'" if literal else ""
    message = f"{label} looks like a regular expression or a list, but a shell pattern is expected"
    return PatternFinding(pattern, message, hint, is_regex=True, is_unmatched=True)


def _quoted(patterns: Collection[str]) -> str:
    return ("the separate patterns " if len(patterns) > 1 else "") + " ".join(f"'{pattern}'" for pattern in patterns)


def regex_hint(expression: str) -> str:
    """For an option that takes a regular expression: return advice if the text looks like a shell pattern, else ''."""
    if not re.fullmatch(r"[\w.*?,|-]+", expression) or not re.search(r"(?<!\.)\*|^\?", expression):
        return ""
    spelling = expression.replace(".", r"\.").replace("?", ".").replace("*", ".*")
    return f"a regular expression is expected here, not a shell pattern: write '{spelling}'"


def regex_findings(regex: str | None, names: Collection[str], noun: str) -> list[PatternFinding]:
    """Return a finding for each alternative of a regular expression that matches no name."""
    if regex is None:
        return []
    is_nested = any(character in regex for character in "([") or r"\|" in regex
    parts = [regex] if is_nested else filter(None, regex.split("|"))
    return [unmatched_regex(part, noun) for part in parts if not any(map(re.compile(part).fullmatch, names))]


def unmatched_regex(expression: str, noun: str, option: str = "") -> PatternFinding:
    """Return the finding for a real regular expression that matches nothing."""
    message = f"no {noun} matches {f'{option} {expression}'.lstrip()}"
    return PatternFinding(expression, message, regex_hint(expression), is_unmatched=True)
