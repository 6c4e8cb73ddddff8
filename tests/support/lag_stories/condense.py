"""Turns the observer's dump into one recording for each group, in the format of `recording.py`."""

from __future__ import annotations

import json
import lzma
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from itertools import pairwise
from operator import itemgetter
from pathlib import Path
from typing import Any

from support.lag_stories.applications import APPLICATIONS, TOPIC_OF, Site
from support.lag_stories.observer import OFFSETS_TOPIC
from support.lag_stories.recording import FOLDER, Sample

from logctl.wire.stored.group_metadata import GroupMetadataValue

Note = dict[str, Any]
Change = tuple[float, Sample]


def write_recordings(dump: Path, site: Site) -> None:
    notes: dict[str, list[Note]] = defaultdict(list)
    for note in map(json.loads, dump.read_text().splitlines()):
        notes[note["topic"] if note["kind"] == "record" else note["kind"]].append(note)
    for group in site.topic_of:
        text = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in _Group(group, notes).lines())
        (FOLDER / f"{group}.jsonl.xz").write_bytes(lzma.compress(text.encode(), preset=6 | lzma.PRESET_EXTREME))


def _gaps(ranges: Iterable[Sequence[int]]) -> list[list[int]]:
    return [[before[1], after[0]] for before, after in pairwise([(0, 0), *ranges]) if before[1] < after[0]]


def _includes(ranges: Iterable[Sequence[int]], offset: int) -> bool:
    return any(start <= offset < stop for start, stop in ranges)


def _committed_partition(record: Note) -> int | None:
    return int(record["key"][-8:], 16) if record["key"].startswith("0001") else None


class _Group:
    """`notes`: the records by their topic, and the other notes by their kind."""

    def __init__(self, name: str, notes: dict[str, list[Note]]) -> None:
        self._name, self._topic, self._notes = name, TOPIC_OF[name], notes
        self._app = APPLICATIONS[self._topic]
        key = (len(name).to_bytes(2) + name.encode()).hex()
        self._logged = [record for record in notes[OFFSETS_TOPIC] if record["key"].startswith(key, 4)]
        self._member_numbers: dict[str, str] = defaultdict(lambda: str(len(self._member_numbers)))

    def lines(self) -> Iterator[Sample]:
        zeros = [0] * self._app.partitions
        first = {"state": "DEAD", "members": {}, "generation": None, "end": zeros, "held": zeros}
        first |= {"ages": [[] for _ in zeros], **self._aborted()}
        changes = [(0, first), *self._samples(), *self._log(), *self._compactions(), *self._truth()]
        last: Sample = {}
        commits: dict[int, tuple[int, float]] = {}
        for at_s, fields in sorted(changes, key=itemgetter(0)):
            commits |= fields.pop("commits", {})
            latest = [commits.get(number, (None, None)) for number in range(len((last | fields)["end"]))]
            fields["committed"], fields["commit_t"] = zip(*latest, strict=True)
            if changed := {key: value for key, value in fields.items() if key not in last or last[key] != value}:
                yield {"t": round(at_s, 1), **changed}
            last |= fields

    def _samples(self) -> Iterator[Change]:
        stamps_s = {(record["partition"], record["offset"]): record["stamp_t"] for record in self._notes[self._topic]}
        before: dict[int, int] = {}
        for note in self._notes["sample"]:
            ends, stable = ({int(n): at for n, at in note[field][self._topic].items()} for field in ("end", "stable"))
            numbers, at_s = range(len(ends)), round(note["t"], 1)
            if not ends.keys() == stable.keys() == set(numbers):
                continue
            fields = {
                "state": note["state"][self._name],
                "members": {self._member_numbers[name]: owned for name, owned in note["members"][self._name].items()},
                "end": [ends[number] for number in numbers],
                "held": [ends[number] - stable[number] for number in numbers],
            }
            if ends != before:
                added = ([stamps_s.get((n, offset)) for offset in range(before.get(n, 0), ends[n])] for n in numbers)
                fields["ages"] = [[None if t is None else round(at_s - t) for t in stamps] for stamps in added]
            before = ends
            yield at_s, fields

    def _log(self) -> Iterator[Change]:
        commits: dict[float, dict[int, tuple[int, float]]] = defaultdict(dict)
        for record in self._logged:
            at_s, value = round(record["stamp_t"], 1), bytes.fromhex(record["value"])
            if (number := _committed_partition(record)) is not None:
                commits[at_s][number] = int.from_bytes(value[2:10]), at_s
            elif record["key"].startswith("0002") and value:
                group = GroupMetadataValue.decode(memoryview(value), int.from_bytes(value[:2]), 2)[0]
                if group.generation > 0:
                    members = [self._member_numbers[member.member_id] for member in group.members]
                    yield at_s, {"generation": [group.generation, members]}
        yield from ((at_s, {"commits": together}) for at_s, together in commits.items())

    def _remains(self, topic: str) -> list[tuple[Note, dict[str, list[list[int]]]]]:
        return [(note, note["ranges"][topic]) for note in self._notes["remains"] if topic in note["ranges"]]

    def _aborted(self) -> Sample:
        """Return the records that the last reader of committed records has passed over."""
        if not self._app.is_transactional:
            return {}
        scan, ranges = self._remains(self._topic)[-1]
        stable = [note for note in self._notes["sample"] if note["t"] < scan["began_t"]][-1]["stable"][self._topic]
        aborted: list[list[int]] = [[] for _ in stable]
        for number, offset in map(itemgetter("partition", "offset"), self._notes[self._topic]):
            if offset < stable[str(number)] and not _includes(ranges[str(number)], offset):
                aborted[number].append(offset)
        return {"aborted": aborted}

    def _compactions(self) -> Iterator[Change]:
        for scan, ranges in self._remains(self._topic) if self._app.is_compacted else ():
            yield scan["t"], {"removed": [_gaps(ranges.get(str(n), ())) for n in range(self._app.partitions)]}
        home = self._logged[0]["partition"]
        shared = [record for record in self._notes[OFFSETS_TOPIC] if record["partition"] == home]
        for scan, ranges in self._remains(OFFSETS_TOPIC):
            gaps = _gaps(ranges.get(str(home), ()))
            if whole := max((stop for start, stop in gaps if stop - start > 1), default=0):  # 1: a marker
                left = (one for one in self._logged if one["offset"] < whole and not _includes(gaps, one["offset"]))
                older = [[_committed_partition(record), round(record["stamp_t"], 1)] for record in left]
                whole_s = shared[bisect_left(shared, whole, key=itemgetter("offset"))]["stamp_t"]
                yield scan["t"], {"compacted": [round(whole_s, 1), older]}

    def _truth(self) -> Iterator[Change]:
        """Yield what the application has noted. The first cycle ends with the commit that covers the first write, or
        with the first commit of a cron job's second run."""
        app = self._app
        commits = (note for note in self._notes["committed"] if note["group"] == self._name and note["t"] > app.cron_s)
        yield next(note["t"] for note in commits if sum(note["positions"].values()) >= app.records), {"truth": "cycled"}
        if app.fault:
            noted = (note["t"] for note in self._notes["fault"] if note["topic"] == self._topic)
            if app.fault != "silence":  # a fault of the topic, and not of the group
                yield next(noted, app.fault_s), {"truth": "sick"}
