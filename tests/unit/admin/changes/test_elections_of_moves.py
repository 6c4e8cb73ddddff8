"""Which elections of a move an undo reverses, and which a resumed plan repeats."""

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes import state_check
from logctl.admin.changes.operation import Change, Plan, Step, Undo
from logctl.admin.changes.reversibility import needing_undo
from logctl.admin.changes.snapshot import DISPLACED, Resource, Snapshot

FIRST, SECOND = Resource("partition", "t:0"), Resource("partition", "t:1")
MOVE = Step("replicas.move", "", {}, about=(FIRST,), undo=Undo("replicas.move", "", {"partitions": [("t", 0, [1, 2])]}))
ELECT = Step("partition.elect", "", {}, about=(FIRST,))


@pytest.mark.parametrize(
    ("move", "election", "leader", "is_reversed"),
    [
        pytest.param(MOVE, ELECT, 1, True, id="the preferred replica led"),
        pytest.param(MOVE, ELECT, 2, False, id="another replica led"),
        pytest.param(MOVE, ELECT._replace(about=()), 1, False, id="an election of unknown partitions"),
        pytest.param(MOVE._replace(action="other"), ELECT, 1, False, id="no move"),
    ],
)
def test_the_undo_of_a_move_reverses_an_election_only_if_it_returns_the_leader(move, election, leader, is_reversed):
    plan = Plan("", (Change(FIRST, {"leader": leader}, {}),))
    assert needing_undo(plan, [move, election]) == ([move] if is_reversed else [move, election])


@pytest.mark.parametrize(
    ("elects", "begun", "done", "steps"),
    [(True, [0], [], (0,)), (True, [], [], ()), (True, [0], [0], ()), (False, [0], [], ())],
)
def test_a_finished_wave_is_repeated_only_if_its_elections_were_cut_short(monkeypatch, elects, begun, done, steps):
    fix_results(monkeypatch, state_check, standings=dict.fromkeys((FIRST, SECOND), state_check.ChangeState.DONE))
    seen = Snapshot(states={FIRST: {DISPLACED: True}, SECOND: {}})
    plan = Plan("", steps=(Step("replicas.move", "", {"elects": elects}, about=(FIRST, SECOND)),))
    assert state_check.remaining(plan, done, seen, begun).steps == steps
