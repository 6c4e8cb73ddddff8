"""Keeps what the rounds of health have seen of one cluster, between the processes of this machine.

A file is replaced as a whole, so each of several runs at the same time reads the complete state of one earlier round.
A file that is damaged, too old or from the future counts as absent.
"""

from __future__ import annotations

import hashlib
import zlib
from array import array
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

import msgspec

from logctl.admin.health.causes.silent_topics import TopicProgress
from logctl.admin.lag.memory import LagMemory
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import LogctlError
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder

_KEPT_MS: Final = 7 * 86_400_000
"""Brokers keep the offsets of an idle group for this long."""
_AHEAD_MS: Final = 60_000
"""Another run may have written the file after this run has read the clock."""
_SUFFIX: Final = ".rounds1"
"""Ends with the version of the format."""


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


class RoundStore:
    """The file of a cluster and a context. Contexts have a file each, because their users may see different groups.
    `failure`: why the file could not be written."""

    def __init__(self, cluster_id: str, context: str) -> None:
        self._name = hashlib.sha256(f"{cluster_id} {context}".encode(errors="replace")).hexdigest()[:32] + _SUFFIX
        self.failure = ""

    def load(self, now_ms: int, topic_ids: Mapping[str, bytes]) -> KeptRounds | None:
        """Return the earlier rounds, without the topics that have been created again. Deletes outdated files."""
        with suppress(OSError, LogctlError):
            for path in _folder().iterdir():
                if now_ms - path.stat().st_mtime * 1000 > _KEPT_MS:
                    path.unlink()
        try:
            rounds = decoded((_folder() / self._name).read_bytes())
        except OSError, LogctlError, ValueError, zlib.error:
            return None
        if not -_AHEAD_MS <= now_ms - rounds.at_ms <= _KEPT_MS:
            return None
        if replaced := {name for name, known in rounds.topic_ids.items() if topic_ids.get(name, known) != known}:
            rounds.lag.forget_topics(replaced)
            rounds.topics = {name: progress for name, progress in rounds.topics.items() if name not in replaced}
        return rounds

    def save(self, rounds: KeptRounds) -> None:
        try:
            make_private_folder(_folder())
            atomic_write(_folder() / self._name, encoded(rounds), 0o600)
            self.failure = ""
        except OSError as error:
            self.failure = f"cannot write to {_folder()}: {error.strerror}"
        except LogctlError as error:
            self.failure = error.message


def _folder() -> Path:
    return state_home() / "health"
