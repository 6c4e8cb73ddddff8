"""The cluster's memory of the records that copies have sent from a source to a target, or back to their origins.

Theory of operation
-------------------
Each route has a group without members. The metadata of its commit in a source partition lists the offsets that were
sent. The committed offset is -1, which stands for none, so no tool reports a lag. A copy commits the list together with
its positions, and all copies of a route share a transactional id, so only one of them writes at a time.

Brokers limit the metadata to 4 KiB. If the sent offsets no longer fit, the ranges that a copy has read are listed under
a digest of its filters. A copy with the same filters leaves these ranges out, and any other copy of them is refused. If
these do not fit either, they become one range that refuses every copy. So no record counts as sent that was not.

The commits of a group without members expire after a week, unless the commit names a retention. Only old versions of
OffsetCommit have that field, so a run commits the list once more at its end. Deleting the source deletes the commits.
"""

from __future__ import annotations

import base64
import json
import zlib
from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from types import MappingProxyType
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import CopyFilters, RecordCopy
from logctl.admin.copying.offset_sets import OffsetSet
from logctl.admin.groups.groups import SENT_GROUP_PREFIX
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC
from logctl.client.admin.offsets import commit_metadata
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed
from logctl.wire import errors

NO_OFFSET: Final = -1
RETENTION_MS: Final = 3650 * 86_400_000
_EXACT_CHARACTERS: Final = 3000
_MOST_CHARACTERS: Final = 4000
_MOST_BOUNDS: Final = 20_000
_MOST_JSON_BYTES: Final = 1 << 20
_ALL: Final = ""
"""The digest of a copy without filters."""
_UNKNOWN: Final = "?"


class SentRecords(NamedTuple):
    """What was sent of one partition. `read`: by the digest of filters, ranges whose matches were sent."""

    exact: OffsetSet = OffsetSet()
    read: Mapping[str, OffsetSet] = MappingProxyType({})

    @classmethod
    def parse(cls, text: str) -> SentRecords:
        """Raises ValueError."""
        try:
            stored = json.loads(zlib.decompressobj().decompress(base64.b64decode(text), _MOST_JSON_BYTES))
            read = {digest: OffsetSet.of_steps(steps) for digest, steps in stored["read"].items()}
            return cls(OffsetSet.of_steps(stored["sent"]), read)
        except (zlib.error, LookupError, TypeError, AttributeError) as error:
            raise ValueError(str(error)) from None

    def text(self) -> str:
        stored = {"sent": self.exact.steps(), "read": {digest: read.steps() for digest, read in self.read.items()}}
        return base64.b64encode(zlib.compress(json.dumps(stored, separators=(",", ":")).encode())).decode()

    def left_out(self, digest: str) -> OffsetSet:
        """Return the offsets at which a copy with these filters has nothing to send."""
        return OffsetSet.of(
            span for part in (self.exact, *filter(None, map(self.read.get, {digest, _ALL}))) for span in part.ranges()
        )

    def may_repeat(self, digest: str, first: int, end: int) -> bool:
        """Return whether copies with other filters have sent unknown records of this range."""
        unsent = list(self.left_out(digest).gaps(first, end).ranges())
        others = (read for other, read in self.read.items() if other not in (digest, _ALL))
        return any(read.within(*span).bounds for read in others for span in unsent)

    def after(self, digest: str, read: OffsetSet, sent: OffsetSet) -> SentRecords:
        """Return the entry after a copy with these filters has read some offsets, and has sent some of those."""
        if len(self.exact.bounds) + len(sent.bounds) <= _MOST_BOUNDS:
            exact = self._replace(exact=self.exact.union(sent))
            if len(SentRecords(exact.exact).text()) <= _EXACT_CHARACTERS and len(exact.text()) <= _MOST_CHARACTERS:
                return exact
        by_filters = self._replace(read={**self.read, digest: self.read.get(digest, OffsetSet()).union(read)})
        if len(by_filters.text()) <= _MOST_CHARACTERS:
            return by_filters
        bounds = [bound for part in by_filters.read.values() for bound in part.bounds]
        return self._replace(read={_UNKNOWN: OffsetSet((min(bounds), max(bounds)))})

    def since(self, first: int) -> SentRecords:
        """Return the entry without the offsets that the partition no longer has."""
        read = {digest: part.within(first, 1 << 63) for digest, part in self.read.items()}
        return SentRecords(
            self.exact.within(first, 1 << 63), {name: part for name, part in read.items() if part.bounds}
        )


def filters_digest(filters: CopyFilters, searched: str) -> str:
    """Return a digest that is equal for filters which select the same records. `searched` has their times."""
    return sha256(json.dumps((filters, searched), sort_keys=True).encode()).hexdigest()[:12] if searched else _ALL


def ledger_group(source: str, source_id: str, target: str | None, target_id: str) -> str:
    """Return the group of a route. `target` None: the origins. A topic that is created again begins a new route."""
    return SENT_GROUP_PREFIX + sha256(json.dumps((source, source_id, target, target_id)).encode()).hexdigest()[:20]


def ledger_of(copy: RecordCopy) -> str:
    """Return the group of a copy's route. `target_ids` must have a target that the copy has created."""
    target = None if copy["to_origin"] else next(iter(copy["targets"]))
    return ledger_group(copy["source"], copy["source_id"], target, copy["target_ids"].get(target or "", ""))


def read_ledger(
    session: Session, group: str, topic: str, numbers: Iterable[int], *, stable: bool = False
) -> dict[int, SentRecords]:
    """Return the entries of those partitions that have one. `stable`: wait for a transaction that is ending. Raises
    OperationFailed for an entry that cannot be read, and the coordinator's refusal."""
    cluster, deadline = session.cluster, session.deadline
    described = {entry.name: entry.error_code for entry in cluster.refresh(deadline, [OFFSETS_TOPIC, topic]).topics}
    if described[OFFSETS_TOPIC] == errors.UNKNOWN_TOPIC_OR_PARTITION:  # a look-up of the coordinator would create it
        return {}
    stored = commit_metadata(cluster, group, [(topic, number) for number in numbers], deadline, stable=stable)
    try:
        return {number: SentRecords.parse(text) for (_, number), text in stored.items()}
    except ValueError as error:
        hint = f"to forget these copies, run {Command(t'group delete {group}')}; their records can then be sent again"
        raise OperationFailed(f"the list of copied records in group {group} cannot be read: {error}", hint) from None


class LeftOut(NamedTuple):
    """The offsets that a copy does not send, although its filters may select them, by partition."""

    offsets: Mapping[int, OffsetSet] = MappingProxyType({})

    @classmethod
    def by_ledger(cls, ledger: Mapping[int, SentRecords], digest: str) -> LeftOut:
        return cls({number: entry.left_out(digest) for number, entry in ledger.items()})

    def of(self, number: int) -> OffsetSet:
        return self.offsets.get(number, OffsetSet())

    def with_places(self, places: Iterable[Sequence[int]]) -> LeftOut:
        """Return these offsets too, each after its partition."""
        added: dict[int, list[int]] = {}
        for number, offset in places:
            added.setdefault(number, []).append(offset)
        more = {number: self.of(number).union(OffsetSet.of_each(offsets)) for number, offsets in added.items()}
        return LeftOut({**self.offsets, **more})

    def shared(self, spans: Iterable[Sequence[int]]) -> list[list[int]]:
        """Return the parts of the spans that are left out. A span is a partition, a first offset and an end."""
        return [[number, *part] for number, first, end in spans for part in self.of(number).within(first, end).ranges()]

    def shortened(self, spans: Iterable[Sequence[int]]) -> list[list[int]]:
        """Return the spans from their first offsets that are not left out."""
        return [[number, min(end, self.of(number).first_outside(first)), end] for number, first, end in spans]
