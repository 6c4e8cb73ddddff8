"""Moves that share brokers, and moves that take over another machine's work."""

from unittest.mock import Mock

import pytest
from support.fakes.move_snapshots import claim, gated, snapshot

from logctl.admin.changes.operation import Risk
from logctl.admin.moves.continuation import ContinuableMoves
from logctl.admin.moves.leftovers import CLAIMS, UNCLAIMED, OpenClaim, restoration
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.moves.move_partitions import MovePartitions
from logctl.admin.moves.overlap import _held_rates, joint_limits
from logctl.admin.moves.throttles import RATES, REPLICAS
from logctl.client.admin.configs import Entity
from logctl.common.errors import Declined

MIB = 1 << 20


@pytest.mark.parametrize(
    ("adapts", "in_force", "planned", "joint"),
    [
        (True, MIB, MIB, (MIB, False)),
        (False, 50 * MIB, 50 * MIB, (10 * MIB, False)),
        (True, 50 * MIB, 50 * MIB, (10 * MIB, False)),
        (True, 50 * MIB, MIB, (50 * MIB, False)),
        (True, 5 * MIB + 1, 10 * MIB, (5 * MIB, True)),
        (False, 5 * MIB + 1, 10 * MIB, (5 * MIB, False)),
    ],
)
def test_the_lower_rate_holds_but_an_operators_rate_outranks_auto(adapts, in_force, planned, joint):
    limits = joint_limits(MoveLimits(10 * MIB, adapts=adapts), {"1": in_force}, [planned])
    assert (limits.bytes_per_s, limits.adapts) == joint


@pytest.mark.parametrize(("replicas", "rate", "restored"), [("0:1", 900, None), ("*", 5000, "900")])
def test_the_rate_of_an_unknown_move_is_shared_but_a_permanent_rate_returns(replicas, rate, restored):
    seen = snapshot(moving=["a:0"])
    settings = seen.states[CLAIMS]["settings"] = seen.states[UNCLAIMED]["settings"]
    settings[Entity("broker", "1")] |= dict.fromkeys(RATES, "900")
    settings[Entity("topic", "a")][REPLICAS[0]] = replicas
    plan = MovePartitions({"b": None}, (1, 3), pace=MoveLimits(5000, allowed=("moving",))).plan(seen)
    planned = plan.steps[0].arguments["claim"]
    assert (planned["bytes_per_s"], planned["rates"]["1"][RATES[0]]) == (rate, restored)


@pytest.mark.parametrize(("begun", "holds"), [(0, False), (1, True), (2, True), (3, False)])
def test_a_plan_holds_its_rates_until_it_begins_to_restore_them(begun, holds):
    document = MovePartitions({"b": None}, (1, 3), pace=MoveLimits(900)).plan(snapshot()).document()
    assert any(_held_rates(Mock(document=document, steps=range(begun)))) == holds


def test_only_a_repeated_request_waits_for_the_wave_of_an_abandoned_move():
    operation = ContinuableMoves(MovePartitions({"b": None}, (1, 3), pace=MoveLimits(900, allowed=())))
    earlier = OpenClaim(claim("old"), False, True, foreign=Mock(document=operation.plan(snapshot()).document()))
    seen = snapshot((1, 3, 2), moving=["a:0"], claims=[earlier])
    plan = gated(operation.plan(seen), seen)
    assert {change.resource.name for change in plan.changes} == {"a:0", "b:0", "rates", "old"}
    with pytest.raises(Declined, match="another reassignment"):
        gated(ContinuableMoves(MovePartitions({"b": None}, (1, 4), pace=MoveLimits(allowed=()))).plan(seen), seen)


def test_a_rate_from_another_machines_entry_is_shown_and_confirmed():
    [step] = restoration([OpenClaim(claim(rates={"1": {RATES[0]: "1"}}), False, False, foreign=Mock())]).steps
    assert (f"{RATES[0]}=1 on broker 1" in step.sentence, step.risk) == (True, Risk.DISRUPTIVE)
