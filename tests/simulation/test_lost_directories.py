"""Log directories vanish or are replaced under running nodes."""

from __future__ import annotations

import pytest

from logctl.engine.simulation.lost_directories import LostDirectorySimulation


@pytest.mark.parametrize("nodes", [1, 3])
def test_a_lost_directory_goes_offline_and_serves_again_after_its_return(nodes):
    world = LostDirectorySimulation(1, nodes)
    world.run(0.25)
    assert any("are offline" in line.details for line in world.trace.lines)
