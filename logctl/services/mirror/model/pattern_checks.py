"""Checks the patterns of a mirror's definition against the names on its source."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from logctl.client.admin.groups import list_broker_groups
from logctl.client.deadline import Deadline
from logctl.client.names import legal
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.patterns import EVERYTHING, PatternFinding, is_pattern, pattern_findings
from logctl.services.mirror.model.account import AccountKind
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_never_copied, is_requested

SourceNames = Mapping[AccountKind, Collection[str]]
"""The names of the source's topics and groups. A kind is missing if its names are unknown."""


class NothingSelected(OperationFailed):
    """A single pass has no topic to copy."""

    def __init__(self, mirror: str) -> None:
        hint = "check --topic and --exclude; `topic list` on the source cluster lists its topics"
        super().__init__(f"mirror {mirror} copied nothing: no topic of the source cluster is selected", hint)


def selects_nothing(definition: MirrorDefinition, names: SourceNames) -> bool:
    """Whether the names alone show that there is nothing to copy. A topic that is named exactly may be hidden."""
    if definition.copies_schemas or not all(map(is_pattern, definition.topics)):
        return False
    return not any(is_requested(definition, topic) and not is_never_copied(topic) for topic in names[AccountKind.TOPIC])


def read_source_names(source: Cluster, definition: MirrorDefinition, deadline: Deadline) -> SourceNames:
    """Groups are listed only if the definition has patterns for them. Raises the source's errors."""
    names = {AccountKind.TOPIC: [topic.name for topic in source.refresh(deadline, None).topics]}
    if definition.excluded_groups or definition.groups != (EVERYTHING,):
        answers = list_broker_groups(source, source.brokers, deadline.at_most(deadline.left_s / 2)).some().answers
        names[AccountKind.GROUP] = [group.name for answer in answers.values() for group in answer.groups]
    return names


def pattern_warnings(definition: MirrorDefinition, names: SourceNames) -> list[str]:
    """Return a sentence for each pattern that matches nothing, or that may be meant as a regular expression."""
    return [
        f"{finding.message}, so it {'excludes' if is_exclusion else 'selects'} nothing; {finding.hint}"
        if finding.is_regex
        else finding.sentence
        for finding, is_exclusion in _findings(definition, names)
    ]


def check_patterns(definition: MirrorDefinition, names: SourceNames, stored: MirrorDefinition | None) -> list[str]:
    """Return the warnings for a start. Raises UsageError for a new regular expression, and for a new exclusion such as
    'pii.*' that would exclude something only as a regular expression, since copied records cannot be taken back.
    A stored pattern is never refused: a restart must not depend on the names that exist at that moment."""
    for finding, is_exclusion in _findings(_new_patterns(definition, stored), names):
        is_ineffective = is_exclusion and finding.is_unmatched and finding.is_ambiguous
        if finding.is_regex or is_ineffective:
            raise UsageError(finding.message, finding.hint)
    return pattern_warnings(definition, names)


def _new_patterns(definition: MirrorDefinition, stored: MirrorDefinition | None) -> MirrorDefinition:
    """Return the definition without the patterns that the stored definition has in the same option."""
    if stored is None:
        return definition
    return definition._replace(
        topics=_added(definition.topics, stored.topics),
        excluded_topics=_added(definition.excluded_topics, stored.excluded_topics),
        groups=_added(definition.groups, stored.groups),
        excluded_groups=_added(definition.excluded_groups, stored.excluded_groups),
    )


def _added(patterns: Collection[str], earlier: Collection[str]) -> tuple[str, ...]:
    known = set(earlier)
    return tuple(pattern for pattern in patterns if pattern not in known)


def _findings(definition: MirrorDefinition, names: SourceNames) -> Iterator[tuple[PatternFinding, bool]]:
    """Yield each finding, and whether its pattern is an exclusion. Of a kind with unknown names, only the regular
    expressions that no name is likely to equal."""
    topics = [pattern for pattern in definition.topics if not legal(pattern)]  # the topics' plan reports missing names
    for kind, option, patterns, is_exclusion in (
        (AccountKind.TOPIC, "--topic", topics, False),
        (AccountKind.TOPIC, "--exclude", definition.excluded_topics, True),
        (AccountKind.GROUP, "--group", definition.groups, False),
        (AccountKind.GROUP, "--exclude-group", definition.excluded_groups, True),
    ):
        given = [pattern for pattern in patterns if is_exclusion or pattern != EVERYTHING]
        for finding in pattern_findings(given, names.get(kind, ()), f"source {kind}", option):
            if kind in names or (finding.is_regex and (kind is AccountKind.TOPIC or is_pattern(finding.pattern))):
                yield finding, is_exclusion
