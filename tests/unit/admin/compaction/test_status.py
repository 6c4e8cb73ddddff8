"""Which replicas `compact status` shows, when `compact watch` ends, and when a trigger stops waiting."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.catalogue import compact
from logctl.admin.compaction import cleaner_settings, compaction
from logctl.admin.compaction.cleaner_settings import LogSizes
from logctl.admin.compaction.compaction import CompactedReplica, CompactionStatus
from logctl.admin.compaction.listing import is_settled
from logctl.admin.compaction.replicas import DOWN, AssignedReplica

REPLICAS = [
    CompactedReplica(("t", 0), 1, True, "clean", 1),
    CompactedReplica(("t", 0), 2, False, "clean", 1),
    CompactedReplica(("t", 0), 3, False, DOWN, None),
    CompactedReplica(("t", 0), 4, False, "failed", 1, failure="a damaged batch"),
    CompactedReplica(("t", 1), 5, True, "cleaning", 1),
]
ONE, TWO, THREE = (AssignedReplica("t", 0, broker) for broker in (1, 2, 3))


@pytest.fixture
def status(monkeypatch):
    def view(topic="t", *, partitions=False, replicas=False, is_exact=True):
        fix_results(monkeypatch, compaction, compaction_status=CompactionStatus(REPLICAS, {}, is_exact))
        return compact._status(offline_session(leaders={}), [topic], partitions, replicas)

    return view


@pytest.mark.parametrize(
    ("options", "brokers", "is_by_topic"),
    [
        ({}, [1, 3, 4, 5], True),
        ({"partitions": True}, [1, 3, 4, 5], False),
        ({"replicas": True}, [1, 2, 3, 4, 5], False),
        ({"topic": "t:1"}, [5], False),
    ],
)
def test_a_follower_is_shown_if_it_is_asked_for_or_has_trouble(status, options, brokers, is_by_topic):
    view = status(**options)
    assert ([item["broker"] for item in view.items], view.overview is not None) == (brokers, is_by_topic)


@pytest.mark.parametrize("is_exact", [True, False])
def test_a_status_from_sizes_alone_has_a_footnote(status, is_exact):
    assert bool(status(is_exact=is_exact).footnotes) != is_exact


def test_a_watch_goes_on_while_any_replica_is_cleaned(status):
    assert (is_settled(status("t:0")), is_settled(status("t"))) == (True, False)


@pytest.mark.parametrize(
    ("leader", "shown"), [(0, [(0, "unknown"), (1, DOWN)]), (-1, [(-1, "no leader")])], ids=["led", "leaderless"]
)
def test_a_cluster_without_figures_still_shows_what_is_down(monkeypatch, leader, shown):
    states = {AssignedReplica("t", 0, 0): "", ONE: DOWN}
    fix_results(monkeypatch, compaction, _existing=["t"], _compacted=({"t": {}}, {}))
    fix_results(monkeypatch, compaction, assigned_replicas=states, replica_sizes={})
    cluster = SimpleNamespace(offers=lambda _: False, leaders={("t", 0): SimpleNamespace(node_id=leader)})
    assert [(one.broker, one.state) for one in compaction.compaction_status(cluster, (), None).replicas] == shown


def sizes_of(first, last):
    sizes = LogSizes(dict(zip((ONE, TWO, THREE), first, strict=True)), [ONE])
    sizes.update(dict(zip((ONE, TWO, THREE), last, strict=True)))
    return sizes


@pytest.mark.parametrize(
    ("first", "last", "has_rolled", "waits"),
    [
        pytest.param((9, 9, 9), (9, 9, 9), False, False, id="nothing to remove"),
        pytest.param((9, 9, 9), (5, 6, 7), False, False, id="all have shrunk"),
        pytest.param((9, 5, 5), (5, 5, 5), False, False, id="the followers were compacted before"),
        pytest.param((9, 9, 5), (5, 9, 5), False, True, id="one slow follower"),
        pytest.param((9, 9, 9), (10, 10, 10), False, True, id="records arrive"),
        pytest.param((9, 9, 9), (10, 10, 10), True, False, id="records have closed the segment"),
    ],
)
def test_a_quiet_cleaner_ends_the_wait_unless_a_follower_or_a_segment_is_pending(
    monkeypatch, first, last, has_rolled, waits
):
    deadline = SimpleNamespace(expired=False, renew=lambda: None)
    deadline.pause = lambda _: setattr(deadline, "expired", True)
    fix_results(monkeypatch, cleaner_settings, Deadline=SimpleNamespace(expired=True))
    fix_results(monkeypatch, LogSizes, measure=False)
    rolled = SimpleNamespace(expired=has_rolled)
    list(cleaner_settings._wait_for_cleaner(None, 3, sizes_of(first, last), 1, rolled, deadline))
    assert deadline.expired == waits


def test_a_replica_that_fails_while_it_is_cleaned_ends_the_wait_with_its_failure(monkeypatch):
    failing = CompactedReplica(("t", 0), 1, True, "cleaning", 1, failure="a damaged batch")
    fix_results(monkeypatch, compaction, _reported=CompactionStatus([failing], {}, True))
    deadline, outcomes = SimpleNamespace(expired=False, renew=lambda: None, limit="in time"), {}
    deadline.pause = lambda _: setattr(deadline, "expired", True)
    list(compaction._until_clean(None, {ONE: 9}, outcomes, deadline))
    assert ["a damaged batch" in error.message for error in outcomes.values()] == [True]
