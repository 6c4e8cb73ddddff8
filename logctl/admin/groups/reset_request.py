"""A reset of groups as it is asked for: which groups, in which topics, to where."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

from logctl.admin.changes.brief_warnings import merged_by_partition
from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.session import Session
from logctl.admin.groups.chosen import ChosenGroups
from logctl.admin.groups.groups import group_names
from logctl.admin.groups.members import wait_until_empty
from logctl.admin.groups.operations import state_of_group
from logctl.admin.groups.reset import (
    ResetGroups,
    ResetScope,
    ResetTarget,
    ResetTo,
    parse_scope,
    prepare,
)
from logctl.admin.listings.units import time_reading
from logctl.admin.topics.dashed_names import partition_words, refuse_dashed
from logctl.admin.wording import listed
from logctl.client.positions import TopicPartition, parse_time_ms
from logctl.common.durations import iso_span_ms, parse_duration_s
from logctl.common.errors import UsageError


class ResetRequest(NamedTuple):
    """Move the groups chosen to `target`. `topics`: with some of their partitions; None: those that each group has a
    position in. `file`: where the offsets are, for a reset to those of a file. `wait`: until no group has members.
    `remove_members`: instead, the members are removed just before the offsets are set.
    """

    chosen: ChosenGroups
    target: ResetTarget
    topics: tuple[tuple[str, tuple[int, ...] | None], ...] | None = None
    file: str | None = None
    wait: bool = False
    remove_members: bool = False

    def check(self) -> None:
        """Raise UsageError for an invalid selection of groups, or for options that exclude each other."""
        self.chosen.check()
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
        warnings: list[str] = []
        if self.file is not None:
            filed = self._selected(read_offsets_file(self.file, names, warnings.append))
            names = tuple(filed)
        if self.target.to is ResetTo.TIME:
            session.front_end.note(time_reading(self.target.value))
        scope = ResetScope(names, self.topics, skip_live=self.chosen.every)
        reset = prepare(session.cluster, scope, self.target, filed, session.deadline)
        existing = group_names(session.cluster, session.deadline)
        return reset._replace(existing=existing, remove_members=self.remove_members, warnings=tuple(warnings))

    def _selected(self, filed: dict[str, dict[TopicPartition, int]]) -> dict[str, dict[TopicPartition, int]]:
        """Return the file's offsets in the selected partitions. Raises UsageError if the file has none there."""
        if self.topics is None:
            return filed
        numbers = dict(self.topics)
        selected: dict[str, dict[TopicPartition, int]] = {}
        for group, offsets in filed.items():
            for (topic, number), offset in offsets.items():
                if topic in numbers and number in (numbers[topic] or (number,)):
                    selected.setdefault(group, {})[topic, number] = offset
        if not selected:
            raise UsageError(
                "the file has no offset in the partitions of --topic", "omit --topic to use the whole file"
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
        warn(f"{source} has no offsets for these groups, which are not reset: {listed(absent)}")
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
        targets[0] = ResetTarget(ResetTo.TIME, parse_time_ms(time_text, expects_past=True))
    if ago is not None:
        iso_ms = iso_span_ms(ago.strip())
        age_ms = parse_duration_s(ago) * 1000 if iso_ms is None else iso_ms
        targets[1] = ResetTarget(ResetTo.TIME, max(0, round(time.time() * 1000 - age_ms)))
    return targets


def topics_of(
    topics: Sequence[str], all_topics: bool, *, from_file: bool = False
) -> tuple[tuple[str, tuple[int, ...] | None], ...] | None:
    """Return the selected topics with some of their partitions; None for all that the groups have positions in. Raises
    UsageError."""
    if topics and all_topics:
        raise UsageError("--topic and --all-topics exclude each other")
    if not (topics or all_topics or from_file):
        raise UsageError("no topic was named", "give --topic TOPIC (may be repeated), or --all-topics")
    return parse_scope(topics) if topics else None


def positions_text(reset: ResetGroups, session: Session) -> str:
    """Format each group's target offsets as the CSV that --from-file reads."""
    from logctl.admin.groups.reset_files import write_positions

    reset.check()
    snapshot = observe(session, reset.wants())
    wanted = {}
    for name in reset.names:
        wanted[name], doubts = reset.wanted(name, state_of_group(snapshot, name))
        for doubt in merged_by_partition(doubts):
            session.front_end.warn(doubt)
    return write_positions(wanted)
