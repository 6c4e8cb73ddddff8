"""When the leader of a mirror synchronizes topics, groups or schemas."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.server import leader_tasks


@pytest.mark.parametrize(
    ("is_leader", "changed_s", "rounds_s"), [(True, None, [0, 5, 10]), (True, 2, [0, 2, 7]), (False, 2, [])]
)
def test_only_the_leader_runs_a_round_after_each_interval_and_each_new_definition(
    monkeypatch, is_leader, changed_s, rounds_s
):
    control = SimpleNamespace(definition="first", acceptances={}, decisions={}, phase=MirrorPhase())
    lifetime, rounds = SimpleNamespace(now_s=0, cancelled=False), []

    def pause(_):
        lifetime.now_s += 1
        lifetime.cancelled = lifetime.now_s > 10
        if lifetime.now_s == changed_s:
            control.definition = "second"

    lifetime.pause = pause
    monkeypatch.setattr(leader_tasks, "time", SimpleNamespace(monotonic=lambda: lifetime.now_s))
    fix_results(monkeypatch, leader_tasks, Deadline=None)
    shared = SimpleNamespace(control=control, read=lambda _: control)
    task = leader_tasks.LeaderTask("topics", lambda *_: rounds.append(lifetime.now_s) or [], 5, shared)
    task.run(lambda: is_leader, lifetime)
    assert rounds == rounds_s
