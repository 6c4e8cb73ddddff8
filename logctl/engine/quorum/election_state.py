"""The persistent election state of a voter: the newest epoch it has seen, and its vote in that epoch.

Kept in `quorum-state` beside the metadata log, as Apache writes it (QuorumStateData, as JSON): in version 0 for voters
by configuration, which it names, in version 1 for voters that the log names (KIP-853). A vote that was forgotten could
be given twice, so the file is on disk before the vote is on the wire.
"""

from __future__ import annotations

import json
from typing import Any, Final, NamedTuple

from logctl.engine.quorum.messages import NO_NODE
from logctl.wire.primitives import ZERO_UUID, uuid_from_text, uuid_text

FILE_NAME: Final = "quorum-state"


class DamagedState(Exception):
    """The file is damaged. The message is the reason, as a sentence."""


class ElectionState(NamedTuple):
    """`leader_id` and `voted_id` belong to `epoch`; NO_NODE when there is none."""

    epoch: int = 0
    leader_id: int = NO_NODE
    voted_id: int = NO_NODE
    voted_directory_id: bytes = ZERO_UUID


def encode_state(state: ElectionState, voters: tuple[int, ...] | None) -> bytes:
    """The file's content. `voters`: those fixed by settings; None when the log names them."""
    fields: dict[str, Any] = {
        "leaderId": state.leader_id,
        "leaderEpoch": state.epoch,
        "votedId": state.voted_id,
    }
    if voters is None:
        fields |= {"votedDirectoryId": uuid_text(state.voted_directory_id), "data_version": 1}
    else:
        named = [{"voterId": voter} for voter in voters]
        fields = {"clusterId": "", **fields, "appliedOffset": 0, "currentVoters": named, "data_version": 0}
    return json.dumps(fields, separators=(",", ":")).encode()


def decode_state(data: bytes) -> ElectionState:
    """Raises DamagedState."""
    try:
        fields = json.loads(data)
    except ValueError:
        raise DamagedState("the file is not JSON") from None
    if not isinstance(fields, dict) or fields.get("data_version") not in (0, 1):
        raise DamagedState("data_version is neither 0 nor 1")
    epoch, leader_id = _number(fields, "leaderEpoch"), _number(fields, "leaderId")
    if epoch < 0:
        raise DamagedState("leaderEpoch is negative")
    return ElectionState(epoch, leader_id, _number(fields, "votedId"), _directory(fields))


def static_voters(data: bytes) -> set[int]:
    """Return the ids of the voters that the file names; empty for a dynamic quorum and for a damaged file."""
    try:
        return {_number(voter, "voterId") for voter in json.loads(data)["currentVoters"]}
    except ValueError, KeyError, TypeError, AttributeError, DamagedState:
        return set()


def _number(fields: dict[str, Any], name: str) -> int:
    value = fields.get(name)
    if type(value) is not int or not -1 <= value < 2**31:
        raise DamagedState(f"{name} is not an integer from -1 to {2**31 - 1}")
    return value


def _directory(fields: dict[str, Any]) -> bytes:
    try:
        return uuid_from_text(str(fields["votedDirectoryId"])) if "votedDirectoryId" in fields else ZERO_UUID
    except ValueError:
        raise DamagedState("votedDirectoryId is not a valid directory id") from None
