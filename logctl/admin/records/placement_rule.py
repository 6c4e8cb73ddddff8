"""The rule that places the keys of `record produce`, `record copy` and the dashboard, by samples of keys.

The hash is the first of: the user's choice, the hash that fits the target's keys, the hash that fits the source's keys,
and murmur2. Records keep their partition numbers if the source has as many partitions as the target, unless the user
names a partitioner, or the target's keys fit a hash and the source's keys fit only other hashes.

An exported file does not state the number of partitions. If a hash placed the keys, then that number divides the
difference between each key's hash and its partition, so the greatest common divisor of the differences shows both.
"""

from __future__ import annotations

from collections.abc import Collection
from functools import cached_property
from math import gcd
from typing import Final, NamedTuple

from logctl.admin.listings.wording import counted
from logctl.client.producing.partitioner import DEFAULT_PARTITIONER, KEY_HASHES, key_hashes

_FITTING_SHARE: Final = 0.9
_CHANCE_ODDS: Final = 1000
"""A fit counts as evidence only if a fit by chance is less likely than one in so many."""
_HASHED_KEYS: Final = 500

KeySample = Collection[tuple[bytes, int]]
"""Keys, each with a partition that holds the key."""


class ChangedKey(bytes):
    """A loaded key that has got another schema id. `former`: its bytes with the id of the export."""

    former = b""


class PartitionerChoice(NamedTuple):
    """`named`: by --partitioner, which also replaces partition numbers. `configured`: by the property `partitioner`."""

    named: str | None = None
    configured: str | None = None


class Placement(NamedTuple):
    """`partitioner` places the keys that have no partition or do not keep their partition."""

    partitioner: str
    keeps_partitions: bool = False


class KeyLayout:
    """Where a sample of keys lies. `count`: the partitions; None for an input, which does not state their number.
    `highest`: the highest partition number of an input, also among its records without a key."""

    def __init__(self, sample: KeySample, count: int | None, highest: int = 0) -> None:
        self.sample, self.count = sample, count
        self.highest = max(highest, max((number for _, number in sample), default=0))
        self._hashed = sorted(sample)[:: len(sample) // _HASHED_KEYS + 1]

    @cached_property
    def _differences(self) -> dict[str, list[int]]:
        """For each partitioner, each key's hash minus the key's partition."""
        keys, numbers = [key for key, _ in self._hashed], [number for _, number in self._hashed]
        return {
            name: [(hashed or 0) - number for hashed, number in zip(key_hashes(keys, name), numbers, strict=True)]
            for name in KEY_HASHES
        }

    def misplaced(self, partitioner: str, count: int) -> list[int]:
        """Return the differences of the keys that the partitioner puts elsewhere among `count` partitions."""
        return [difference for difference in self._differences[partitioner] if difference % count]

    @cached_property
    def fitting(self) -> list[str]:
        """The partitioners that explain the sample, perhaps by chance; murmur2 comes first."""
        if self.count is None:
            divisors = {name: gcd(*differences) for name, differences in self._differences.items()}
            return [name for name, divisor in divisors.items() if divisor > self.highest or not divisor]
        allowed = len(self._hashed) * (1 - _FITTING_SHARE)
        errors = {name: len(self.misplaced(name, self.count)) for name in KEY_HASHES}
        return [name for name in KEY_HASHES if errors[name] == min(errors.values()) <= allowed]

    @cached_property
    def evident(self) -> list[str]:
        """The fitting partitioners whose fit is unlikely to be chance."""
        keys = len(self._hashed)
        if self.count is not None:
            return self.fitting if self.count**keys >= _CHANCE_ODDS else []
        return [name for name in self.fitting if gcd(*self._differences[name]) ** max(keys - 1, 0) >= _CHANCE_ODDS]

    def fits_growth(self, partitioner: str, count: int) -> bool:
        """Return whether the partitioner puts every key where it lies, among `count` partitions or one lower number."""
        pairs = zip(self._differences[partitioner], self._hashed, strict=True)
        old = [(difference, number) for difference, (_, number) in pairs if difference % count]
        divisor, highest = gcd(*(pair[0] for pair in old)), max((pair[1] for pair in old), default=0)
        return any(divisor % earlier == 0 for earlier in range(highest + 1, count))

    def fits_count(self, count: int) -> bool:
        """Return whether some partitioner puts every key where it lies, among `count` partitions."""
        return self.highest < count and not all(self.misplaced(name, count) for name in KEY_HASHES)


def choose_placement(choice: PartitionerChoice, target: KeyLayout, source: KeyLayout | None = None) -> Placement:
    """Return how keys are placed in the target. `source`: where the records lie that are copied or loaded."""
    of_source, evident = (source.fitting, source.evident) if source else ([], [])
    shared = [name for name in of_source if name in target.fitting]
    candidates = (
        *(name for name in target.evident if name in shared),
        *target.evident,
        *(name for name in evident if name in shared),
        *evident,
        *(shared if source and source.count else ()),
        DEFAULT_PARTITIONER,
    )
    keeps = source is not None and not choice.named and _keeps_partitions(target, source)
    return Placement(choice.named or choice.configured or candidates[0], keeps)


def _keeps_partitions(target: KeyLayout, source: KeyLayout) -> bool:
    count = target.count or 1
    if source.count is not None:
        return source.count == count and not _are_at_odds(target, source)
    if source.highest >= count:
        return False
    if target.evident and source.sample:  # the hash moves no key that already lies in its place
        return not source.fitting and source.highest == count - 1
    return not source.evident or source.fits_count(count)


def _are_at_odds(target: KeyLayout, source: KeyLayout) -> bool:
    return bool(target.evident and source.fitting and {*target.evident}.isdisjoint(source.fitting))


def placement_doubt(
    topic: str,
    placement: Placement,
    choice: PartitionerChoice,
    target: KeyLayout,
    source: KeyLayout | None,
    option: str,
) -> str:
    """Return a warning if keys may be separated from their other records, and otherwise ''. `option`: the words before
    the name of a partitioner that choose it."""
    count, name = target.count or 1, placement.partitioner
    if count < 2 or (source is not None and not source.sample and placement.keeps_partitions):
        return ""
    if source is not None and placement.keeps_partitions:
        return _kept_doubt(topic, target, source, option)
    if warning := _misplaced_warning(topic, target, name, option):
        return warning
    if source is None or not source.sample or any(choice) or name in (*target.evident, *source.evident):
        return ""
    return (
        f"neither the source's keys nor those of topic {topic} show a partitioner, so {name} "
        f"({KEY_HASHES[name].clients}) places the keys; if the topic's producers use another, give {option}NAME"
    )


def returned_keys_doubt(topic: str, returned: KeySample, target: KeyLayout, preferred: str) -> str:
    """Return a warning if dead letters go to partitions in which their keys no longer belong, and otherwise ''.
    `returned`: the keys with the partitions that their headers name. `preferred`: the most likely partitioner."""
    count = target.count or 1
    letters, both = KeyLayout(returned, count), KeyLayout({*returned, *target.sample}, count)
    may_fit_by_chance = 2 ** len(both.sample) < _CHANCE_ODDS
    guesses = [preferred] if may_fit_by_chance else sorted(KEY_HASHES, key=lambda name: name != preferred)
    names = target.evident or guesses
    if both.fits_count(count):
        return ""
    grown = [name for name in names if both.fits_growth(name, count)]
    keys = {key for key, _ in returned}
    elsewhere = {key for key, number in target.sample if key in keys and (key, number) not in returned}
    name = (grown or names)[0]
    if not (letters.misplaced(name, count) and (grown or target.evident or elsewhere)):
        return ""
    cause = ", probably because partitions were added" if grown else ""
    return (
        f"the headers name other partitions of topic {topic} than the partitioner {name} chooses for their keys{cause}"
        f", so a key's records will lie in two partitions; to send the records where {name} "
        f"({KEY_HASHES[name].clients}) puts their keys now, give --partitioner {name}"
    )


def _kept_doubt(topic: str, target: KeyLayout, source: KeyLayout, option: str) -> str:
    count = target.count or 1
    separated = (dict(source.sample).keys() & dict(target.sample).keys()) - dict(
        {*source.sample} & {*target.sample}
    ).keys()
    if separated or (target.evident and all(source.misplaced(name, count) for name in target.evident)):
        advice = f"; the topic's keys fit {option}{target.evident[0]}" if target.evident else ""
        return f"topic {topic} places keys in other partitions than the source, but the records keep theirs{advice}"
    has_few_keys = count ** min(len(source.sample), _HASHED_KEYS) < _CHANCE_ODDS
    may_be_narrower = source.highest < count - 1 and not (source.evident and source.fits_count(count))
    is_confirmed = bool(target.evident) or {*source.sample} <= {*target.sample}
    if source.count is None and (has_few_keys or may_be_narrower) and not is_confirmed:
        return (
            f"the records keep their partitions, but the input does not show whether its source had {count} partitions "
            f"as topic {topic} has; to place the keys by a hash, give {option}NAME"
        )
    return ""


def _misplaced_warning(topic: str, target: KeyLayout, partitioner: str, option: str) -> str:
    count, keys = target.count or 1, len(target.sample)
    misplaced = target.misplaced(partitioner, count) if partitioner in KEY_HASHES else [1] * keys
    if not misplaced:
        return ""
    fault = (
        f"topic {topic} has {len(misplaced):,} of {counted(keys, 'sampled key')} in other partitions than the "
        f"partitioner {partitioner} chooses, so a key's new records may be separated from its old records"
    )
    if count**keys < _CHANCE_ODDS:
        return f"{fault}; the topic has too few keys to tell its partitioner"
    if target.evident and partitioner not in target.evident:
        best = target.evident[0]
        return f"{fault}; the keys fit {best} ({KEY_HASHES[best].clients}): use {option}{best}"
    for earlier in range(count - 1, 1, -1):
        if gcd(*misplaced) % earlier == 0 and earlier ** len(misplaced) >= _CHANCE_ODDS:
            return f"{fault}; those keys fit {earlier} partitions, so partitions were probably added since"
    return f"{fault}; no single known partitioner fits all keys"
