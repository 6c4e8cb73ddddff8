"""Health and the dashboard's list of groups share their samples."""

from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from logctl.admin.groups.groups import FoundGroups
from logctl.admin.health.causes.shared_samples import SharedSampler
from logctl.client.deadline import Deadline
from logctl.common.errors import DeadlineExceeded, Unreachable


@pytest.fixture
def scene():
    """`health` and `listing` return the number of the sample that they get."""

    def look(cluster, deadline, of_faults):
        scene.meanwhile()
        scene.looks += 1
        return FoundGroups([], {"number": scene.looks}, None)

    scene = SimpleNamespace(now_s=0.0, cost_s=0.0, looks=0, skips=[], meanwhile=lambda: None)
    scene.sampler = sampler = SharedSampler(lambda: scene.now_s, lambda: scene.looks * scene.cost_s)
    sampler.monitor = SimpleNamespace(look=look, judge=None, skip=lambda: scene.skips.append(scene.now_s))
    scene.health = lambda: sampler.for_health(None, Deadline(0)).failures["number"]
    scene.listing = lambda: sampler.for_listing(None, Deadline(0), (), True).failures["number"]
    return scene


def test_a_recent_sample_serves_each_reader_once(scene):
    assert [scene.listing(), scene.health(), scene.health(), scene.listing(), scene.listing()] == [1, 1, 2, 2, 3]
    scene.now_s = 3.0
    assert scene.health() == 4


def test_only_health_reuses_a_costly_sample(scene):
    scene.cost_s = 1.0
    assert [scene.health(), scene.health(), scene.sampler.is_due_for_health] == [1, 2, False]
    scene.now_s = 10.0
    assert scene.listing() == 3
    scene.now_s = 20.0
    assert [scene.sampler.is_due_for_health, scene.health()] == [True, 3]
    scene.now_s = 40.0
    assert [scene.sampler.is_due_for_health, scene.health()] == [True, 4]


def test_a_slow_listing_does_not_hold_up_health(scene):
    def ask_health():
        with ThreadPoolExecutor(1) as thread:
            answers.append(thread.submit(scene.health))

    answers, scene.meanwhile = [], ask_health
    assert [scene.listing(), scene.listing()] == [1, 2]
    assert (type(answers[0].exception()), answers[1].result()) == (DeadlineExceeded, 1)


def test_no_reader_gets_the_sample_from_before_a_failure(scene):
    def fail():
        raise Unreachable("no broker answers")

    scene.listing()
    scene.meanwhile = fail
    for read in (scene.listing, scene.health):
        with pytest.raises(Unreachable):
            read()


def test_a_round_that_health_skips_is_a_gap_only_without_the_listing(scene):
    scene.listing()
    scene.sampler.skip()
    scene.now_s = 5.0
    scene.sampler.skip()
    assert scene.skips == [5.0]
