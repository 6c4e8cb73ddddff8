"""The topics that a pattern reads, and the cluster on which `audit undo last` may delete records."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.contexts.session import SILENT
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.effects import estimates
from logctl.cli.record import topic_choice
from logctl.cli.shell import journal_selection
from logctl.cli.shell.exits import Exit
from logctl.client.admin import cluster as cluster_requests
from logctl.common.errors import Declined, OperationFailed

READ = 1 << 3


def chosen(monkeypatch, given, denied):
    def operations(cluster, names, deadline):
        return {name: 0 if name in denied else READ for name in names}

    monkeypatch.setattr(cluster_requests, "topic_operations", operations)
    topics = [
        SimpleNamespace(name=name, is_internal=name[0] == "_") for name in ("a1", "a2", "b", "__consumer_offsets")
    ]
    cluster = SimpleNamespace(refresh=lambda *_: SimpleNamespace(topics=topics))
    return topic_choice.chosen_topics(SimpleNamespace(cluster=cluster, deadline=None, front_end=SILENT), given, None)


@pytest.mark.parametrize(
    ("given", "denied", "names", "exit_code"),
    [
        (["*"], [], ["a1", "a2", "b"], None),
        (["a2", "a*"], [], ["a2", "a1"], None),
        (["a*"], ["a1"], ["a2"], Exit.PARTIAL),
        (["b", "a*"], ["a1", "a2"], ["b"], Exit.PARTIAL),
        (["a*"], ["a1", "a2"], ["a1", "a2"], None),
    ],
)
def test_a_read_that_leaves_out_a_denied_topic_is_partial(monkeypatch, given, denied, names, exit_code):
    topics = chosen(monkeypatch, given, denied)
    assert (topics.names, topics.exit_code, topics.matches("a1")) == (names, exit_code, "a1" in names)
    assert topics.matches("later") == (given == ["*"])


def test_a_pattern_without_a_match_fails_the_read(monkeypatch):
    with pytest.raises(OperationFailed):
        chosen(monkeypatch, ["a*", "z*"], [])


@pytest.mark.parametrize(
    ("case", "is_refused"),
    [
        ({}, True),
        ({"counts": [None]}, True),
        ({"counts": []}, True),
        ({"counts": [0]}, False),
        ({"losing": set()}, False),
        ({"target": ClusterTarget(context="prod")}, False),
        ({"target": ClusterTarget(bootstrap="prod:9092")}, False),
        ({"current": "prod"}, False),
        ({"current": None}, False),
        ({"is_same_cluster": True}, False),
    ],
)
def test_undo_last_deletes_no_records_of_a_cluster_that_nobody_selected(monkeypatch, case, is_refused):
    usual = {"counts": [5], "losing": {"t"}, "target": ClusterTarget(), "current": "test", "is_same_cluster": False}
    case, last = SimpleNamespace(**usual | case), SimpleNamespace(context="prod", plan_id="p")
    losses = [SimpleNamespace(kind="topic-deleted", fields={"topic": "t", "records": count}) for count in case.counts]
    monkeypatch.setattr(estimates, "consequences_of", lambda *_: losses)
    monkeypatch.setattr(journal_selection, "load", lambda: case)
    monkeypatch.setattr(journal_selection, "records_of", lambda *_: [last] * case.is_same_cluster)
    undo = SimpleNamespace(plan=SimpleNamespace(topics_losing_records=case.losing), session=None)
    if is_refused:
        with pytest.raises(Declined):
            journal_selection.refuse_loss_elsewhere(undo, last, [last], case.target)
    else:
        journal_selection.refuse_loss_elsewhere(undo, last, [last], case.target)


def test_only_a_topics_own_estimate_of_lost_records_counts(monkeypatch):
    found = [
        SimpleNamespace(kind=kind, fields={"topic": topic, "records": count})
        for kind, topic, count in (("topic-deleted", "t", 0), ("topic-deleted", "other", 5), ("readers", "t", None))
    ]
    fix_results(monkeypatch, estimates, consequences_of=found)
    fix_results(monkeypatch, journal_selection, load=SimpleNamespace(current="test"), records_of=[])
    undo = SimpleNamespace(plan=SimpleNamespace(topics_losing_records={"t"}), session=None)
    journal_selection.refuse_loss_elsewhere(undo, SimpleNamespace(context="prod", plan_id="p"), [], ClusterTarget())
