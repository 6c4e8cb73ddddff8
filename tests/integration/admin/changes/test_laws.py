"""The laws of changes, on three real nodes. `LOGCTL_CHANGE_SEEDS=7` or `=1-200` chooses the random runs."""

from contextlib import closing
from itertools import count

import pytest
from support.allowances import NO_LOGINS
from support.change_laws.cluster import reset, three_nodes
from support.change_laws.commands import EXAMPLES, LEFT_OUT
from support.change_laws.judge import BrokenLaw, Judge
from support.change_laws.operator import Operator
from support.change_laws.parameters import choose_engines, seeds
from support.change_laws.planted import PLANTED, plant_harm
from support.change_laws.reader import StateReader
from support.change_laws.runs import run_examples, run_random

from logctl.admin.changes.registry import changes

OUTSIDE_THE_CLUSTER = ("backup", "connector", "schema", "tier restore", "node install", "node renew-certificates")
"""The examples of these changes need other servers, machines or folders."""


def pytest_generate_tests(metafunc):
    choose_engines(metafunc, "laws on apache")


@pytest.fixture(scope="module")
def bootstrap(engine, tmp_path_factory):
    with three_nodes(engine, tmp_path_factory.mktemp(engine)) as addresses:
        yield addresses


@pytest.fixture
def new_judge(bootstrap, tmp_path, monkeypatch):
    def at_first_state():
        reset(reader, Operator(tmp_path / "setup", bootstrap))
        return Judge(reader)

    monkeypatch.chdir(tmp_path)
    with closing(StateReader(bootstrap)) as reader:
        yield at_first_state


@pytest.fixture
def judge(new_judge):
    return new_judge()


@pytest.fixture
def operator(bootstrap, tmp_path):
    return Operator(tmp_path / "ann", bootstrap)


@pytest.mark.smoke
def test_every_change_has_an_example_or_a_reason():
    left_out = {name for names in LEFT_OUT.values() for name in names}
    for change in changes():
        has_example = any(f"{line} ".startswith(f"{change.name} ") for line in EXAMPLES)
        has_reason = not left_out.isdisjoint((change.noun, change.name))
        assert has_example != has_reason, f"list `{change.name}` once in tests/support/change_laws/commands.py"
    assert left_out <= {name for change in changes() for name in (change.noun, change.name)}


def catalogue_examples(bootstrap):
    on_this_cluster = {"node": 3, "listener": [f"CONTROLLER://{bootstrap.split(',')[2]}"]}
    for change in changes():
        if not change.name.startswith(OUTSIDE_THE_CLUSTER):
            line = change.command_line({key: on_this_cluster.get(key, value) for key, value in change.example.items()})
            yield line.removeprefix("logctl ")


@pytest.mark.smoke
def test_dry_runs_of_the_catalogue_only_read_or_validate_and_find_no_harm(judge, operator, bootstrap):
    for line in catalogue_examples(bootstrap):
        result = operator.run(f"{line} --dry-run")
        assert operator.writes == [], line
        is_for_logins = line.startswith("quota set") and "--user" in line  # this cluster has none
        assert ("--allow" in result.err) is is_for_logins, line


@pytest.mark.smoke
def test_no_change_does_harm_with_a_confirmation_alone(judge, operator, bootstrap, monkeypatch):
    plant_harm(monkeypatch, ["unchecked"])
    refused = []
    for line in (*catalogue_examples(bootstrap), *EXAMPLES):
        result = operator.run(f"{line} -y")
        assert operator.writes == [], line
        refused += [line] if "--allow unchecked" in result.err and result.code == 5 else []
    assert len(refused) > len(EXAMPLES) / 2


@pytest.mark.smoke
@pytest.mark.on_both
def test_every_example(judge, operator):
    run_examples(judge, operator, seed=0)


@pytest.mark.on_both
def test_an_interrupted_move_is_undone_or_resumed(judge, operator):
    line = "reassign move orders:0 orders:1 --to 3,1 --batch 1 --throttle 1GiB"
    plan = judge.preview(operator, line)
    applied = judge.apply(operator, line, plan)
    first_wave_sent = operator.writes.index("AlterPartitionReassignments") + 1
    judge.undo(operator, applied)
    judge.abandon(operator, line, first_wave_sent)
    judge.apply(operator, line, judge.preview(operator, line), first_wave_sent)


def test_a_rate_that_made_an_undo_stale_outlasts_the_next_move(judge, operator):
    def apply(line):
        return judge.apply(operator, line, judge.preview(operator, line))

    moved = apply("reassign move orders:0 --to 3,1 --throttle auto")
    apply("config set --broker 1 leader.replication.throttled.rate=1GiB")
    judge.undo(operator, moved)
    apply("reassign move orders:0 --to 1,2")


def test_the_undo_of_a_move_keeps_replicas_that_were_throttled_since(judge, operator):
    def apply(line):
        return judge.apply(operator, line, judge.preview(operator, line))

    moved = apply("reassign move orders:0 --to 3,1 --throttle 1GiB")
    apply("config set --topic orders leader.replication.throttled.replicas=0:1")
    assert judge.undo(operator, moved)


@pytest.mark.smoke
@pytest.mark.on_both
def test_one_random_run(judge, operator):
    run_random(judge, [operator], seed=0)


@pytest.mark.parametrize("seed", seeds(), ids="seed-{}".format)
def test_random_changes(judge, operator, seed):
    run_random(judge, [operator], seed)


@pytest.mark.parametrize(
    "line",
    [
        "topic alter orders --partitions 3 --config retention.ms=7d",
        "topic trim prices --before-offset 1",
        "compact trigger prices",
        "partition transfer-leader orders:1 --to 3",
        "node drain 3",
        "state apply state.yaml --delete --on-drift revert --allow keys-split",
    ],
)
def test_a_crash_at_each_write(new_judge, operator, line):
    for crash_after in count(1):
        judge = new_judge()
        if not judge.apply(operator, line, judge.preview(operator, line), crash_after).has_crashed:
            break


@pytest.mark.parametrize(("law", "plant"), PLANTED)
def test_a_planted_fault_breaks_its_law(judge, operator, monkeypatch, law, plant):
    def run():
        line = f"quota set --user alice producer_byte_rate=1MiB {NO_LOGINS}"
        judge.preview(operator, "topic alter orders --partitions 3 --config segment.bytes=5 --allow batches-refused")
        judge.undo(operator, judge.apply(operator, line, judge.preview(operator, line)))
        judge.apply(operator, line, judge.preview(operator, line), crash_after=2)

    plant(monkeypatch)
    with pytest.raises(BrokenLaw) as broken:
        run()
    assert broken.value.law is law
