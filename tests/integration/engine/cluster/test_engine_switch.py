"""`logctl node switch-engine` on a single node."""

from __future__ import annotations

from support.clusters.data_folder import DataFolder
from support.shared.cluster_engine_switch import folder, switch

__all__ = ["folder"]


def test_a_single_node_is_referred_to_down_and_up(folder: DataFolder) -> None:
    folder.up()
    assert "then `logctl up --engine apache" in switch(folder, "--to", "apache", code=2)
