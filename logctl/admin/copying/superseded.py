"""Finds the dead letters that another dead letter of the same original supersedes. Pure.

An original gets several dead letters when it fails in several groups, when a consumer reads it again after a restart,
and when an operator loads a correction: a later dead letter with the same origin, but another key or value. The last
correction supersedes all others. Without a correction, the last dead letter does. A dead letter that has already gone
back supersedes its unchanged repetitions, which the load of a whole export brings.

A record that was sent back unchanged and has failed again has a new offset in its origin, but the same content and
timestamp. Two different records can be equal in these too. Such twins come from one producer, while each return has
its own producer or epoch. Where the producers are unknown, equal failures count as one original only if one of them
was corrected.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import zip_longest
from typing import NamedTuple

from logctl.admin.copying.origins import RecordOrigin, original_of, restored, stated_time_ms
from logctl.wire.records import Record


class DeadLetter(NamedTuple):
    """Sorts by age, since a correction keeps its timestamp. `content`: the hash of the key and the value.
    `is_selected`: the copy would send the dead letter. `was_sent`: an earlier copy has sent it, or the group has
    passed it on another machine."""

    timestamp: int
    offset: int
    partition: int
    origin: str
    original_ms: int
    content: int
    is_selected: bool
    was_sent: bool
    key_hash: int | None = None


_Failures = list[DeadLetter]
"""The dead letters of one offset of an origin, the oldest first."""


Original = tuple[RecordOrigin, int, int]
"""A partition of an origin, an offset, and the timestamp in the headers or -1. An origin that was created again uses
its offsets a second time."""


class SupersededLetters:
    """`writers`: the producer id and epoch of those `equal_originals` whose batches were read."""

    def __init__(self) -> None:
        self._by_original: dict[Original, _Failures] = {}
        self.writers: Mapping[Original, tuple[int, int]] = {}

    def add(self, partition: int, record: Record, *, is_selected: bool, was_sent: bool) -> None:
        if (original := original_of(record)) is None:
            return
        place = record.timestamp, record.offset, partition, original[0].topic
        content = hash((record.key, record.value))
        key_hash = None if record.key is None else hash(record.key)
        letter = DeadLetter(*place, restored(record).timestamp, content, is_selected, was_sent, key_hash)
        self._by_original.setdefault((*original, stated_time_ms(record)), []).append(letter)

    def selected(self) -> list[DeadLetter]:
        """Return the superseded dead letters that the copy would send."""
        superseded = {letter for content, chain in self._chains() for letter in _superseded(chain, content)}
        for failures in self._by_original.values():
            sent = {letter.content for letter in failures if letter.was_sent}
            superseded.update(letter for letter in failures if letter.content in sent and not letter.was_sent)
        return sorted(letter for letter in superseded if letter.is_selected)

    def late_corrections(self) -> list[DeadLetter]:
        """Return the corrections that the copy would send, of dead letters that went back and did not fail again."""
        late = []
        for content, (failures, *later_failures) in self._chains():
            sent = {letter.content for letter in failures if letter.was_sent}
            if content in sent and not later_failures:
                late += [letter for letter in failures if letter.is_selected and letter.content not in sent]
        return sorted(late)

    def overtaken_corrections(self) -> list[DeadLetter]:
        """Return the corrections that the copy would send after a dead letter of a later original with their key."""
        sent: list[tuple[DeadLetter, Original, bool]] = []
        for original, failures in self._by_original.items():
            content = min(failures).content
            chosen = (letter for letter in failures if letter.is_selected and letter.key_hash is not None)
            sent += ((letter, original, letter.content != content) for letter in chosen)
        overtaken, latest_offsets = [], dict[object, int]()
        for letter, (origin, offset, _), is_correction in sorted(sent, key=lambda entry: entry[0].offset):
            stream = letter.partition, origin, letter.key_hash
            latest_offsets[stream] = max(offset, latest_offsets.get(stream, offset))
            if is_correction and offset < latest_offsets[stream]:
                overtaken.append(letter)
        return overtaken

    def equal_originals(self) -> list[Original]:
        """Return the originals that have the content and the timestamp of another, if the copy would send any."""
        groups = (group for group in self._equal_groups().values() if len(group) > 1)
        return [
            original
            for group in groups
            if any(letter.is_selected for member in group for letter in self._by_original[member])
            for original in group
        ]

    def _equal_groups(self) -> dict[tuple[str, int, int], list[Original]]:
        """Return the originals by their topic, timestamp and content, in the order of their first failures."""
        groups: dict[tuple[str, int, int], list[Original]] = {}
        for first, original in sorted((min(failures), original) for original, failures in self._by_original.items()):
            groups.setdefault((first.origin, first.original_ms, first.content), []).append(original)
        return groups

    def _chains(self) -> Iterator[tuple[int, list[_Failures]]]:
        """Yield each record's content, with the failures of the record and of each of its returns."""
        for (*_, content), group in self._equal_groups().items():
            failures = {original: sorted(self._by_original[original]) for original in group}
            is_corrected = any(letter.content != content for letters in failures.values() for letter in letters)
            by_writer: dict[object, list[_Failures]] = {}
            knows_writers = all(original in self.writers for original in group)
            for original in group:
                if knows_writers:
                    by_writer.setdefault(self.writers[original], []).append(failures[original])
                else:
                    by_writer.setdefault(original if is_corrected else None, []).append(failures[original])
            for chain in zip_longest(*by_writer.values()):
                yield content, [letters for letters in chain if letters is not None]


def _superseded(chain: list[_Failures], content: int) -> list[DeadLetter]:
    """Return the dead letters of one record with this content, except for the last correction, or else the newest."""
    letters = [letter for failures in chain for letter in failures]
    corrections = [letter for letter in letters if letter.content != content]
    last = max(corrections, key=lambda letter: letter.offset) if corrections else max(letters)
    return [letter for letter in letters if letter is not last]
