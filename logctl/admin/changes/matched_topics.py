"""The rules by which `--matching` and `--topics-matching` select the topics of a change."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.client.names import no_match
from logctl.common.advice import Command
from logctl.common.patterns import checked_patterns, matches, regex_findings


class MatchedTopics(NamedTuple):
    """The selected topics, with notes on skipped topics and warnings about patterns."""

    names: tuple[str, ...]
    notes: tuple[str, ...] = ()
    consequences: tuple[Consequence, ...] = ()


def match_topics(
    patterns: Sequence[str],
    candidates: Collection[str],
    *,
    named: Sequence[str] = (),
    internal: Collection[str] = (),
    regex: str | None = None,
    missing_ok: bool = False,
    owner: str = "",
) -> MatchedTopics:
    """Return the `named` topics, and then the candidates that match a pattern or `regex` and are not `internal`.

    `owner` says whose offsets the candidates come from: 'group billing'. Raises UsageError for a regular expression
    among the patterns, and OperationFailed if no topic is named or matches, unless `missing_ok`.
    """
    if not patterns and regex is None:
        return MatchedTopics(tuple(named))
    findings = regex_findings(regex, candidates, "topic")
    findings += checked_patterns(patterns, candidates, f"topic of {owner}" if owner else "topic")
    others = sorted({*candidates} - {*named})
    matched = [name for name in others if matches(name, patterns) or (regex and re.fullmatch(regex, name))]
    if not (named or matched or missing_ok):
        raise no_match(findings, f"run {Command('group lag')} to list committed offsets" if owner else "")
    return MatchedTopics(
        names=(*named, *(name for name in matched if name not in internal)),
        notes=tuple(f"topic {name} is an internal topic and is skipped" for name in matched if name in internal),
        consequences=tuple(warning("pattern-suspect", finding.sentence) for finding in findings),
    )
