"""Voter sets, and the offsets of the metadata log from which each of them is valid (KIP-853).

Under kraft.version 0 the voters are fixed by the settings and known by id alone. Under kraft.version 1 the log names
them, each with its directory: a node with a new directory, or another node with the same id, is another voter. A set is
valid as soon as it is in the log, not only when it is committed. When its record is truncated, the set before is valid
again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import NamedTuple

ANY_DIRECTORY = bytes(16)
"""The directory of a voter that is known by id alone."""


class VoterEndpoint(NamedTuple):
    """A listener of a voter."""

    name: str
    host: str
    port: int

    @property
    def address(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class VoterNode(NamedTuple):
    """`lowest` and `highest`: the levels of kraft.version it supports."""

    node_id: int
    directory_id: bytes = ANY_DIRECTORY
    addresses: tuple[VoterEndpoint, ...] = ()
    lowest: int = 0
    highest: int = 1


class VoterSet:
    """Voters by id. Immutable: `with_` and `without` return another set."""

    __slots__ = ("_voters", "ids")

    def __init__(self, voters: Iterable[VoterNode] = ()) -> None:
        self._voters = {voter.node_id: voter for voter in sorted(voters)}
        self.ids = tuple(self._voters)
        """Ascending."""

    @classmethod
    def of_ids(cls, ids: Iterable[int]) -> VoterSet:
        return cls(VoterNode(node_id) for node_id in ids)

    def __iter__(self) -> Iterator[VoterNode]:
        return iter(self._voters.values())

    def __len__(self) -> int:
        return len(self._voters)

    def __contains__(self, node_id: int) -> bool:
        return node_id in self._voters

    def __eq__(self, other: object) -> bool:
        return isinstance(other, VoterSet) and self._voters == other._voters

    def __hash__(self) -> int:
        return hash(self.ids)

    def __repr__(self) -> str:
        return f"VoterSet{self.ids}"

    def get(self, node_id: int) -> VoterNode | None:
        return self._voters.get(node_id)

    def has(self, node_id: int, directory_id: bytes = ANY_DIRECTORY) -> bool:
        """Whether this node, with this directory, is a voter; where either directory is unknown, the id decides."""
        voter = self._voters.get(node_id)
        return voter is not None and (
            ANY_DIRECTORY in (directory_id, voter.directory_id) or directory_id == voter.directory_id
        )

    def with_(self, voter: VoterNode) -> VoterSet:
        return VoterSet((*(one for one in self if one.node_id != voter.node_id), voter))

    def without(self, node_id: int) -> VoterSet:
        return VoterSet(one for one in self if one.node_id != node_id)


class VotersAtOffset(NamedTuple):
    """The state after the record at `offset`. `voters` is None where the log names none."""

    offset: int
    kraft_version: int
    voters: VoterSet | None


class VoterHistory:
    """The voter sets in a log, in the order of its records. `fixed`: those of the settings."""

    def __init__(self, fixed: VoterSet | None = None) -> None:
        self.fixed = fixed or VoterSet()
        self._entries = [VotersAtOffset(-1, 0, None)]

    @property
    def newest(self) -> VotersAtOffset:
        return self._entries[-1]

    @property
    def are_in_the_log(self) -> bool:
        return self.newest.kraft_version > 0

    @property
    def voters(self) -> VoterSet:
        """The newest set of voters."""
        if not self.are_in_the_log:
            return self.fixed
        return self.newest.voters or VoterSet()

    def at(self, end_offset: int) -> VotersAtOffset:
        """The state after the records below `end_offset`."""
        return next(one for one in reversed(self._entries) if one.offset < end_offset or one.offset < 0)

    def add(self, offset: int, *, kraft_version: int | None = None, voters: VoterSet | None = None) -> None:
        """Add the state after a record at `offset`."""
        last = self.newest
        self._entries.append(
            VotersAtOffset(
                offset,
                last.kraft_version if kraft_version is None else kraft_version,
                last.voters if voters is None else voters,
            )
        )

    def truncate(self, end_offset: int) -> bool:
        """The log was truncated; returns whether that removed a voter set."""
        before = len(self._entries)
        self._entries = [one for one in self._entries if one.offset < end_offset or one.offset < 0]
        return len(self._entries) < before

    def begin_from(self, entry: VotersAtOffset) -> None:
        """Start from the state in a snapshot."""
        self._entries = [VotersAtOffset(-1, 0, None), entry]
