"""The laws of changes on a shared cluster, where another machine resumes and undoes each change."""

from contextlib import closing

import pytest
from integration.admin.changes.test_laws import pytest_generate_tests, seeds  # noqa: F401
from support.change_laws.cluster import reset, three_nodes
from support.change_laws.judge import Judge
from support.change_laws.operator import Operator
from support.change_laws.reader import StateReader
from support.change_laws.runs import run_examples, run_random

LEAVE_NODE_3 = "reassign move _logctl_journal:0 _logctl_state:0 _logctl_state:1 --to 1,2 --throttle none"


@pytest.fixture(scope="module")
def bootstrap(engine, tmp_path_factory):
    with three_nodes(engine, tmp_path_factory.mktemp(engine)) as addresses:
        yield addresses


@pytest.fixture
def judge(bootstrap, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    setup = Operator(tmp_path / "setup", bootstrap)
    with closing(StateReader(bootstrap)) as reader:
        for line in ("audit share", f"{LEAVE_NODE_3} --allow fewer-replicas"):
            result = setup.run(f"{line} -y")
            assert result.code == 0, result.err
            reader.await_brokers()
        reset(reader, setup)
        yield Judge(reader)


@pytest.fixture
def operators(bootstrap, tmp_path):
    ann, bob = Operator(tmp_path / "ann", bootstrap), Operator(tmp_path / "bob", bootstrap)
    ann.deputy, bob.deputy = bob, ann
    return [ann, bob]


def test_every_example(judge, operators):
    run_examples(judge, operators[0], seed=0)


def test_a_refused_revert_changes_nothing(judge, operators):
    for line in ("state apply state.yaml --allow keys-split", "config set --topic orders retention.ms=60d"):
        judge.apply(operators[1], line, judge.preview(operators[1], line))
    assert judge.preview(operators[0], "state apply state.yaml --delete") is None


@pytest.mark.parametrize("seed", seeds("1-5"), ids="seed-{}".format)
def test_random_changes(judge, operators, seed):
    run_random(judge, operators, seed)
