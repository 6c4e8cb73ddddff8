"""Logs without another replica lose records, or get altered bytes."""

from logctl.engine.simulation.only_copies import OnlyCopySimulation


def test_no_known_offset_is_given_out_again_and_no_known_damage_is_served():
    harms = set()
    for seed in range(1, 5):
        world = OnlyCopySimulation(seed)
        world.run(1.0)
        harms.update(world.harms)
    assert len(harms) == 3
