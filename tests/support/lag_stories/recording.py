"""Reads the recording of one group and its topic, and returns what the cluster showed at any time.

A recording has a JSON line for each moment at which something changed, with the changed fields only. All times are
seconds since the recording began.

    t           the time of the line
    state       the group's state, by librdkafka's name
    members     the partitions of each member; members are numbered in the order of their appearance
    end         the high watermark of each partition
    held        the number of offsets between each partition's last stable offset and its high watermark
    committed   the committed offset of each partition, or null
    commit_t    the timestamp of each partition's last commit in the offsets topic, or null

The ordinary site's recordings lack the following fields. They are played as if the cluster had begun with the
recording, and as if records and changes of members had the time of the first sample that shows them.

    ages        for each partition, `t` minus the timestamp of each offset that `end` adds; null for a marker
    aborted     for each partition, the offsets of aborted records
    removed     for each partition, the ranges of offsets that compaction has removed
    generation  the number and the members of the generation that the offsets topic got at `t`
    compacted   the time from which the offsets topic has no gap, and [partition, time] of the group's older records
                that are left; the partition of a generation is null
    truth       `cycled` once the application has finished its first cycle, and `sick` once its fault has begun
"""

from __future__ import annotations

import json
import lzma
import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import accumulate, pairwise
from operator import itemgetter, or_
from pathlib import Path
from typing import Any, Final

from support.ordinary_site.simulated.application import GROUP, TOPIC, wall_ms

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.admin.transactions.open import OpenTransaction
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group, Member

FOLDER: Final = Path(__file__).with_name("recorded")
_SETTLED_STATES: Final = {"EMPTY": "Empty", "DEAD": "Empty", "UNKNOWN": "Empty", "STABLE": "Stable"}

Sample = dict[str, Any]


class Recording:
    """`record_age_s`: the age of a new record's timestamp, if the recording has no `ages`."""

    def __init__(self, path: Path, record_age_s: float = 0) -> None:
        data = lzma.decompress(path.read_bytes()) if path.suffix == ".xz" else path.read_bytes()
        self._samples: list[Sample] = list(accumulate(map(json.loads, data.splitlines()), or_))
        self._changes = list(self._member_changes())
        self._commits: dict[int, list[LoggedCommit]] = defaultdict(list)
        self._stamps_ms: dict[int, list[int]] = defaultdict(list)
        self._markers: set[tuple[int, int]] = set()
        for before, sample in pairwise([{}, *self._samples]):
            if sample["commit_t"] != before.get("commit_t"):
                self._add_commits(sample)
            if sample["end"] != before.get("end"):
                self._add_records(sample, record_age_s)
        self._time_index = {number: list(accumulate(stamps, max)) for number, stamps in self._stamps_ms.items()}

    def _member_changes(self) -> Iterator[MemberChange]:
        for before, sample in pairwise([{}, *self._samples]):
            if "generation" in sample:
                if sample["generation"] != before.get("generation"):
                    yield MemberChange(wall_ms(sample["t"]), frozenset(sample["generation"][1]))
            elif sample["state"] in _SETTLED_STATES and sample["members"] != before.get("members", {}):
                if not sample["members"] and before["state"] != "STABLE":  # a generation between the two samples
                    yield MemberChange(wall_ms(sample["t"] - 0.5), frozenset(before["members"]))
                yield MemberChange(wall_ms(sample["t"]), frozenset(sample["members"]))

    def _add_commits(self, sample: Sample) -> None:
        for number, (at_s, offset) in enumerate(zip(sample["commit_t"], sample["committed"], strict=True)):
            if at_s is not None and (wall_ms(at_s), offset) not in self._commits[number][-1:]:
                self._commits[number].append(LoggedCommit(wall_ms(at_s), offset))

    def _add_records(self, sample: Sample, record_age_s: float) -> None:
        for number, end in enumerate(sample["end"]):
            stamps_ms = self._stamps_ms[number]
            for age_s in sample["ages"][number] if "ages" in sample else [record_age_s] * (end - len(stamps_ms)):
                if age_s is None:
                    self._markers.add((number, len(stamps_ms)))
                stamps_ms.append(wall_ms(sample["t"] - (age_s or 0)))

    def _sample(self, at_s: float) -> Sample:
        return self._samples[bisect_right(self._samples, at_s, key=itemgetter("t")) - 1]

    def began_s(self, truth: str) -> float:
        return next((sample["t"] for sample in self._samples if sample.get("truth") == truth), math.inf)

    def has_group(self, at_s: float) -> bool:
        sample = self._sample(at_s)
        return sample["state"] not in ("DEAD", "UNKNOWN") or any(sample["commit_t"])

    def lag(self, at_s: float) -> GroupLag:
        """Return the group as a sample with exact ages shows the group."""
        sample = self._sample(at_s)
        members = [Member(name, None, "", "", {TOPIC: tuple(owned)}) for name, owned in sample["members"].items()]
        owners = {number: member for member in members for number in member.assignment[TOPIC]}
        rows = [self._row(sample, number, owners.get(number)) for number in range(len(sample["end"]))]
        listed = [row for row in rows if row.member or row.committed is not None]
        rows = [row for row in rows if row in listed or (listed and row.log_end)]
        state = _SETTLED_STATES.get(sample["state"], "PreparingRebalance")
        return GroupLag(Group(GROUP, CLASSIC, state, "consumer", "", NOWHERE, tuple(members)), tuple(rows))

    def _row(self, sample: Sample, number: int, owner: Member | None) -> PartitionLag:
        committed, end, stamps_ms = sample["committed"][number], sample["end"][number], self._stamps_ms[number]
        stable = max(end - sample["held"][number], committed or 0)  # a commit can be newer than the sampled end
        row = PartitionLag(TOPIC, number, committed, -1, "", 0, stable, max(stable, end), owner)
        if row.held_back:
            opened = bisect_right(self._samples, [stable], key=lambda earlier: earlier["end"][number : number + 1])
            age_ms = wall_ms(sample["t"]) - wall_ms(self._samples[opened]["t"])
            row = row._replace(waits_for=OpenTransaction("writer", 1, stable, age_ms))
        if not row.lag:
            return row
        aborted = sample["aborted"][number] if "aborted" in sample else ()
        for offset in range(_first_kept(sample, number, committed), stable):
            if offset not in aborted and (number, offset) not in self._markers:
                return row._replace(oldest_ms=stamps_ms[offset], oldest_offset=offset)
        return row._replace(read_all=True)

    def ends(self, at_s: float, row: PartitionLag, times_ms: Sequence[int]) -> list[int]:
        """Return what searches by time find in a partition at `at_s`."""
        sample, index = self._sample(at_s), self._time_index[row.partition]
        return [min(row.end, _first_kept(sample, row.partition, bisect_left(index, at_ms))) for at_ms in times_ms]

    def is_log_compacted(self, at_s: float) -> bool:
        return "compacted" in self._sample(at_s)

    def log(self, at_s: float, from_ms: int, *, ignores_compaction: bool = False) -> GroupLog:
        """Return what a read of the offsets topic from `from_ms` on finds at `at_s`."""
        now_ms, whole_ms, left = wall_ms(at_s), from_ms, set()
        if self.is_log_compacted(at_s) and not ignores_compaction:
            whole_s, older = self._sample(at_s)["compacted"]
            whole_ms, left = max(from_ms, wall_ms(whole_s)), {(number, wall_ms(t)) for number, t in older}

        def found(number: int | None, entries: Sequence[Any]) -> list[Any]:
            read = (entry for entry in entries if from_ms <= entry.at_ms <= now_ms)
            return [entry for entry in read if entry.at_ms >= whole_ms or (number, entry.at_ms) in left]

        commits = {(TOPIC, number): kept for number, own in self._commits.items() if (kept := found(number, own))}
        return GroupLog(commits, found(None, self._changes), [(whole_ms, now_ms)], True, [(from_ms, now_ms)])


def _first_kept(sample: Sample, number: int, offset: int) -> int:
    removed = sample["removed"][number] if "removed" in sample else ()
    return next((stop for start, stop in removed if start <= offset < stop), offset)
