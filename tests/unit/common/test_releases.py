"""The refusal of running peers that are older than the previous release."""

import pytest

from logctl import __version__
from logctl.common.releases import PREVIOUS_RELEASE, UNKNOWN_OLD_RELEASE, OldPeer, refuse_old_peers


def test_only_peers_before_the_previous_release_are_named():
    accepted = {"previous": PREVIOUS_RELEASE, "patched": "0.8.3", "this": __version__, "later": "0.100.0.dev0"}
    refuse_old_peers(accepted)
    with pytest.raises(OldPeer) as refusal:
        refuse_old_peers({"old": "0.7.9", **accepted, "unknown": UNKNOWN_OLD_RELEASE})
    assert (refusal.value.kind, refusal.value.peers) == ("declined", ["old", "unknown"])
