"""Seeded properties of the sticky assignor, and of the way that members take to their targets."""

from __future__ import annotations

import random
from collections import Counter

import pytest
from support.fakes.streams_groups import StreamsStage, StreamThread, settle, tasks

from logctl.engine.broker.groups.streams.member import STABLE, UNRELEASED, UNREVOKED, StreamsGroupMember
from logctl.engine.broker.groups.streams.reconcile import next_step
from logctl.engine.broker.groups.streams.sticky import TaskCandidate, assign_tasks
from logctl.engine.broker.groups.streams.tasks import ACTIVE, NO_TASKS, STANDBY, WARMUP, TasksByRole

pytestmark = pytest.mark.slow


def assign(processes: dict[str, str], before: dict[str, TasksByRole], counts: dict[str, int], standby_count: int):
    members = {name: TaskCandidate(process, before.get(name, NO_TASKS), {}) for name, process in processes.items()}
    return assign_tasks(members, counts, {"0", "2"}, standby_count)


@pytest.mark.parametrize("seed", range(5))
def test_every_task_runs_once_with_its_copies_in_other_processes_and_few_tasks_move(seed):
    rng = random.Random(seed)
    for _ in range(20):
        counts = {str(number): rng.randint(1, 9) for number in range(rng.randint(1, 4))}
        every_task = [(name, partition) for name, count in counts.items() for partition in range(count)]
        standby_count, processes, targets = rng.randint(0, 2), {}, {}
        for step in range(12):
            leaves = len(processes) > 1 and rng.random() < 0.4
            if leaves:
                del processes[rng.choice(list(processes))]
            else:
                processes[f"member{step}"] = f"process{rng.randrange(4)}"
            before, targets = targets, assign(processes, targets, counts, standby_count)
            assert sorted(task for target in targets.values() for task in target.active) == every_task
            copies = Counter(task for target in targets.values() for task in target.standby)
            possible = min(standby_count, len(set(processes.values())) - 1)
            assert copies == Counter({task: possible for task in every_task if task[0] in "02"})
            places = [(processes[name], task) for name, target in targets.items() for role in target for task in role]
            assert len(places) == len(set(places))
            share = len(every_task) // len(processes)
            assert max(len(target.active) for target in targets.values()) <= share + 1
            for name in before.keys() & targets.keys():
                assert len(before[name].active & targets[name].active) >= min(share, len(before[name].active))
            assert assign(dict(reversed(processes.items())), before, counts, standby_count) == targets


def test_a_task_goes_to_its_standby_copy_or_else_to_the_newest_state_on_disk():
    members = {
        "a": TaskCandidate("a", NO_TASKS, {("0", 1): 10, ("0", 2): 99}),
        "b": TaskCandidate("b", tasks(standby=[2]), {}),
        "c": TaskCandidate("c", NO_TASKS, {("0", 1): 20}),
    }
    assert assign_tasks(members, {"0": 3}, {"0"}, 0) == {"a": tasks([0]), "b": tasks([2]), "c": tasks([1])}


@pytest.mark.parametrize(
    ("current", "target", "others", "expected"),
    [
        (tasks([0]), tasks([], [0]), [], (UNREVOKED, tasks([], [0]), tasks([0]))),
        (tasks([], [0]), tasks([0]), [(ACTIVE, "other")], (UNRELEASED, tasks([], [0]), NO_TASKS)),
        (tasks([], [0]), tasks([0]), [], (STABLE, tasks([0]), NO_TASKS)),
        (tasks([1], [0]), tasks([0]), [], (UNREVOKED, tasks([], [0]), tasks([1]))),
        (tasks(warmup=[0]), tasks([], [0]), [], (STABLE, tasks([], [0]), NO_TASKS)),
        (tasks([], [0]), tasks(warmup=[0]), [], (STABLE, tasks(warmup=[0]), NO_TASKS)),
        (NO_TASKS, tasks([0]), [(STANDBY, "")], (UNRELEASED, NO_TASKS, NO_TASKS)),
        (NO_TASKS, tasks([], [0]), [(WARMUP, "")], (UNRELEASED, NO_TASKS, NO_TASKS)),
        (NO_TASKS, tasks([], [0]), [(ACTIVE, "other"), (STANDBY, "other")], (STABLE, tasks([], [0]), NO_TASKS)),
    ],
)
def test_a_task_changes_its_role_without_being_closed_and_waits_for_its_process(current, target, others, expected):
    """`others` hold task 0; the member's own process has the empty name."""

    def holders(task):
        return [(role, "") for role, held in enumerate(current) if task in held] + (others if task[1] == 0 else [])

    member = StreamsGroupMember("a", epoch=2, assigned=current, task_epochs=dict.fromkeys(current.active, 2))
    step = next_step(member, 3, target, holders, None)
    assert (step.state, step.assigned, step.revoking) == expected


@pytest.mark.parametrize("seed", range(25))
def test_no_task_runs_twice_and_the_group_settles_despite_lost_responses_and_restarts(seed):
    rng = random.Random(seed)
    stage = StreamsStage({"t": 6, "changelog": 6})
    threads = [StreamThread(stage, "first", "process0")]
    threads[0].beat()
    for step in range(150):
        thread, event = rng.choice(threads), rng.random()
        if event < 0.06 and len(threads) < 6:
            threads.append(StreamThread(stage, f"member{step}", f"process{rng.randrange(3)}"))
        elif event < 0.09 and len(threads) > 1:
            stage.say(thread.name, -1)
            threads.remove(thread)
        elif event < 0.12:
            stage.configs["streams.num.standby.replicas"] = str(rng.randrange(3))
        elif event < 0.14:
            stage.restart()
        elif event < 0.45:
            thread.apply()
        else:
            thread.beat(loses_response=event > 0.9)
        running = [task for thread in threads for task in thread.owned.active]
        assert len(running) == len(set(running))
        places = [(thread.process, task) for thread in threads for role in thread.owned for task in role]
        assert len(places) == len(set(places))
    for thread in threads * 3:
        thread.beat()
        thread.apply()
    stage.wait(20_000)  # the rebalance timeout, for a thread that skipped a task and so has no revocation to report
    settle(*threads)
    assert {thread.name: thread.owned for thread in threads} == stage.group.targets
    stage.check()
