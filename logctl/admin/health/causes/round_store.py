"""Keeps what the rounds of health have seen of one cluster, between the processes of this machine.

A file that is damaged, too old or from the future counts as absent.
"""

from __future__ import annotations

import zlib
from array import array
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

import msgspec

from logctl.admin.health.causes.silent_topics import TopicProgress
from logctl.admin.lag.memory import LagMemory
from logctl.common.files.cluster_state_file import ClusterStateFile

_KEPT_MS: Final = 7 * 86_400_000
"""Brokers keep the offsets of an idle group for this long."""
_AHEAD_MS: Final = 60_000
"""Another run may have written the file after this run has read the clock."""


@dataclass(slots=True)
class KeptRounds:
    """The state at `at_ms`, which is `at_s` on the clock of the samples. `since_ms`: the time of the first round."""

    at_ms: int
    at_s: float
    since_ms: int
    topic_ids: dict[str, bytes] = field(default_factory=dict)
    lag: LagMemory = field(default_factory=LagMemory)
    topics: dict[str, TopicProgress] = field(default_factory=dict)


def encoded(rounds: KeptRounds) -> bytes:
    return zlib.compress(msgspec.msgpack.encode(rounds, enc_hook=bytes), 1)


def decoded(data: bytes) -> KeptRounds:
    """Raises ValueError or zlib.error for damaged data."""
    return msgspec.msgpack.decode(zlib.decompress(data), type=KeptRounds, dec_hook=lambda _, raw: array("q", raw))


class RoundStore(ClusterStateFile):
    """The file of a cluster and a context. Contexts have a file each, because their users may see different groups."""

    def __init__(self, cluster_id: str, context: str) -> None:
        super().__init__("health", f"{cluster_id} {context}", ".rounds1")

    def load(self, now_ms: int, topic_ids: Mapping[str, bytes]) -> KeptRounds | None:
        """Return the earlier rounds, without the topics that have been created again. Deletes outdated files."""
        try:
            rounds = decoded(self.read(now_ms - _KEPT_MS))
        except ValueError, zlib.error:
            return None
        if not -_AHEAD_MS <= now_ms - rounds.at_ms <= _KEPT_MS:
            return None
        if replaced := {name for name, known in rounds.topic_ids.items() if topic_ids.get(name, known) != known}:
            rounds.lag.forget_topics(replaced)
            rounds.topics = {name: progress for name, progress in rounds.topics.items() if name not in replaced}
        return rounds

    def save(self, rounds: KeptRounds) -> None:
        self.write(encoded(rounds))
