"""The releases that may run together: this release and the previous release.

Stored data of every release is read. But a running node or service of an older release lacks behaviour that this
release relies on, so work that depends on such a peer is refused before it changes anything.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from logctl.common.errors import Declined

PREVIOUS_RELEASE: Final = "0.8.0"
UNKNOWN_OLD_RELEASE: Final = "0.0"
"""The version of a peer that is known only to be older than the previous release."""


class OldPeer(Declined):
    """A running node or service is older than the previous release. `peers`: the names of all such peers."""

    def __init__(self, peers: list[str]) -> None:
        super().__init__(
            f"this logctl cannot work together with a release before {PREVIOUS_RELEASE}, "
            f"which runs on {', '.join(peers)}",
            f"upgrade to {PREVIOUS_RELEASE} first, or stop the older release everywhere and then start this one",
        )
        self.peers = peers


def release_of(version: str) -> tuple[int, ...]:
    """Return the major and the minor number of a version such as 0.9.0.dev0."""
    return tuple(map(int, re.findall(r"\d+", version)[:2]))


def refuse_old_peers(versions: Mapping[str, str]) -> None:
    """Raise OldPeer if a peer is older than the previous release. `versions`: by the name of each running peer."""
    if old := [peer for peer, version in versions.items() if release_of(version) < release_of(PREVIOUS_RELEASE)]:
        raise OldPeer(old)
