"""Real clients play a part of the ordinary site, and each of logctl's watchers is scored on it."""

import math
import sys
from contextlib import closing

from support.ordinary_site.running import running_site
from support.ordinary_site.scoring.report import load_run, report
from support.ordinary_site.scoring.score import score_of
from support.ordinary_site.scoring.watchers import Watchers
from support.ordinary_site.stories import select
from support.waiting import wait_until


def test_the_sick_consumer_is_named_and_the_healthy_consumers_are_not(tmp_path):
    def truth_and_score():
        truth, readings = load_run(tmp_path)
        return truth, score_of(readings["logctl"], truth)

    def is_named_by_every_watcher():
        delays_s = truth_and_score()[1].named_after_s["poison-one"]
        return all(delays_s.get(source, math.inf) < math.inf for source in ("health", "lag", "exporter"))

    stories = select("steady-*", "streams-exactly-once", "share-workers", "poison-one")
    with (
        running_site(tmp_path, "logctl", stories, quiet_topics=0) as site,
        closing(Watchers(tmp_path, site.bootstrap, interval_s=5)) as watchers,
    ):
        watchers.watch_logctl("logctl", [sys.executable, "-m", "logctl"])
        site.play()
        wait_until(is_named_by_every_watcher, lambda: report(tmp_path), timeout_s=240, max_pause_s=2)
        assert not site.failures()
    truth, score = truth_and_score()
    assert all(truth.spans[story.name] for story in stories), report(tmp_path)
    assert not score.false_warnings, report(tmp_path)
    assert not score.wrong_remedies, report(tmp_path)
