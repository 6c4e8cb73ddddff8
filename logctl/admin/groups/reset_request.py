"""A reset of groups as it is asked for: which groups, in which topics, to where."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.brief_warnings import merged_by_kind
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.matched_topics import match_topics
from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import group_states
from logctl.admin.groups.chosen import ChosenGroups
from logctl.admin.groups.groups import group_names, unknown_group
from logctl.admin.groups.members import wait_until_empty
from logctl.admin.groups.operations import positions, state_of_group
from logctl.admin.groups.reset import (
    ResetGroups,
    ResetScope,
    ResetTarget,
    ResetTo,
    prepare,
)
from logctl.admin.listings.units import time_reading
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.dashed_names import partition_words, refuse_dashed
from logctl.admin.partitions.partitions import parse_places, place_text
from logctl.client.names import refuse_patterns
from logctl.client.positions import TopicPartition
from logctl.common.durations import iso_span_ms, parse_duration_s
from logctl.common.errors import UsageError
from logctl.common.times import parse_time_ms


class ResetRequest(NamedTuple):
    """Move the groups chosen to `target`. `topics`: with some of their partitions; None: those that each group has a
    position in. `file`: where the offsets are, for a reset to those of a file. `wait`: until no group has members.
    `remove_members`: instead, the members are removed just before the offsets are set. `patterns` add each group's
    offsets, or those of the file, in the matching topics.
    """

    chosen: ChosenGroups
    target: ResetTarget
    topics: tuple[tuple[str, tuple[int, ...] | None], ...] | None = None
    file: str | None = None
    wait: bool = False
    remove_members: bool = False
    patterns: tuple[str, ...] = ()

    def check(self) -> None:
        """Raise UsageError for an invalid selection of groups, or for options that exclude each other."""
        self.chosen.check()
        refuse_patterns((topic for topic, _ in self.topics or ()), "--topics-matching")
        if self.remove_members and (self.wait or self.chosen.every):
            raise UsageError("--remove-members cannot be combined with --wait or --all-groups")

    def resolve(self, session: Session) -> ResetGroups:
        """Look up what the plan depends on. Raises OperationFailed for groups, topics and partitions that do not exist,
        UsageError for a file that does not fit."""
        whole = [topic for topic, numbers in self.topics or () if numbers is None]
        refuse_dashed(whole, partition_words(session, whole))
        names = self.chosen.find(session)
        if self.wait:
            wait_until_empty(session, names)
        filed: Mapping[str, Mapping[TopicPartition, int]] = {}
        warnings: list[Consequence] = []
        if self.file is not None:
            omissions: list[str] = []
            whole_file = read_offsets_file(self.file, names, omissions.append)
            warnings += (warning("offsets-not-in-file", sentence) for sentence in omissions)
            filed = self._selected(whole_file, warnings)
            names = tuple(filed)
        matched = self._matched_offsets(session, names, warnings) if self.patterns and self.file is None else {}
        if self.target.to is ResetTo.TIME:
            session.front_end.note(time_reading(self.target.value))
        scope = ResetScope(names, self.topics, skip_live=self.chosen.every, matched=matched)
        reset = prepare(session.cluster, scope, self.target, filed, session.deadline)
        existing = group_names(session.cluster, session.deadline)
        return reset._replace(existing=existing, remove_members=self.remove_members, consequences=tuple(warnings))

    def _matched_offsets(
        self, session: Session, names: tuple[str, ...], warnings: list[Consequence]
    ) -> dict[str, list[TopicPartition]]:
        """Return the partitions of matching topics in which each group has an offset."""
        seen = group_states(session.cluster, names, session.deadline)
        for error in seen.failures.values():
            raise error
        if not self.topics and (absent := [name for name in names if name not in seen.states]):
            raise unknown_group(absent[0], group_names(session.cluster, session.deadline))
        offsets = {name: positions(state) for name, state in seen.states.items()}
        topics = self._matching(offsets, f"group {names[0]}" if len(names) == 1 else "the groups", warnings)
        return {name: [at for at in held if at[0] in topics] for name, held in offsets.items()}

    def _matching(
        self, offsets: Mapping[str, Mapping[TopicPartition, int]], owner: str, warnings: list[Consequence]
    ) -> set[str]:
        topics = {topic for held in offsets.values() for topic, _ in held}
        matched = match_topics(self.patterns, topics, missing_ok=bool(self.topics), owner=owner)
        warnings.extend(matched.consequences)
        return set(matched.names)

    def _selected(
        self, filed: dict[str, dict[TopicPartition, int]], warnings: list[Consequence]
    ) -> dict[str, dict[TopicPartition, int]]:
        """Return the file's offsets in the selected partitions. Raises UsageError if the file has none there."""
        if self.topics is None:
            return filed
        numbers = dict(self.topics) | dict.fromkeys(self._matching(filed, "the file", warnings))
        selected: dict[str, dict[TopicPartition, int]] = {}
        for group, offsets in filed.items():
            for (topic, number), offset in offsets.items():
                if topic in numbers and number in (numbers[topic] or (number,)):
                    selected.setdefault(group, {})[topic, number] = offset
        if not selected:
            raise UsageError(
                "the file has no offset in the partitions of --topic", "omit --topic to use the whole file"
            )
        found = {partition for offsets in selected.values() for partition in offsets}
        absent = [f"group {group}" for group in filed if group not in selected]
        whole = {topic for topic in numbers if numbers[topic] is None}
        absent += [f"topic {topic}" for topic in sorted(whole - {topic for topic, _ in found})]
        named = ((topic, number) for topic in numbers for number in numbers[topic] or ())
        absent += [f"partition {place_text(partition)}" for partition in named if partition not in found]
        if absent:
            warnings.append(
                warning(
                    "offsets-not-in-file", f"not reset, because the file has no selected offset: {join_names(absent)}"
                )
            )
        return selected


def read_offsets_file(
    path: str, names: tuple[str, ...], warn: Callable[[str], None]
) -> dict[str, dict[TopicPartition, int]]:
    from logctl.admin.groups.reset_files import read_positions
    from logctl.common.files.text import read_text, source_name

    source = source_name(path)
    filed = read_positions(read_text(path, "--from-file"), source, names, warn)
    if not filed:
        raise UsageError(f"{source} has no offsets for group {' or '.join(names)}")
    if absent := [name for name in names if name not in filed]:
        warn(f"{source} has no offsets for these groups, which are not reset: {join_names(absent)}")
    return filed


def one_target(targets: Sequence[ResetTarget | None]) -> ResetTarget:
    """Return the only target that is given. Raises UsageError for none and for several."""
    given = [target for target in targets if target is not None]
    if len(given) != 1:
        raise UsageError(
            "resetting offsets needs exactly one position to reset to: "
            + (f"{len(given)} were given" if given else "none was given"),
            "give one of --to-earliest, --to-latest, --to-current, --to-offset, --shift-by, --to-datetime, "
            "--by-duration or --from-file",
        )
    return given[0]


def moment(time_text: str | None, ago: str | None) -> list[ResetTarget | None]:
    """Return the targets of --to-datetime and --by-duration. As in Apache's tool, a duration in ISO 8601 may be zero or
    negative."""
    targets: list[ResetTarget | None] = [None, None]
    if time_text is not None:
        targets[0] = ResetTarget(ResetTo.TIME, parse_time_ms(time_text, is_for_change=True))
    if ago is not None:
        iso_ms = iso_span_ms(ago.strip())
        age_ms = parse_duration_s(ago) * 1000 if iso_ms is None else iso_ms
        targets[1] = ResetTarget(ResetTo.TIME, max(0, round(time.time() * 1000 - age_ms)))
    return targets


def topics_of(
    topics: Sequence[str], all_topics: bool, *, patterns: Sequence[str] = (), from_file: bool = False
) -> tuple[tuple[str, tuple[int, ...] | None], ...] | None:
    """Return the selected topics with some of their partitions; None for all that the groups have positions in. Raises
    UsageError."""
    if topics and all_topics:
        raise UsageError("--topic and --all-topics exclude each other")
    if patterns and all_topics:
        raise UsageError("--topics-matching and --all-topics exclude each other")
    if not (topics or patterns or all_topics or from_file):
        raise UsageError(
            "no topic was named", "give --topic TOPIC (may be repeated), --topics-matching PATTERN, or --all-topics"
        )
    return tuple(parse_places(topics).items()) if topics or patterns else None


def positions_text(reset: ResetGroups, session: Session) -> str:
    """Format each group's target offsets as the CSV that --from-file reads."""
    from logctl.admin.groups.reset_files import write_positions

    reset.check()
    snapshot = observe(session, reset.wants())
    wanted = {}
    for name in reset.names:
        wanted[name], doubts = reset.wanted(name, state_of_group(snapshot, name))
        for doubt in merged_by_kind(doubts):
            session.front_end.warn(doubt.sentence)
    return write_positions(wanted)
