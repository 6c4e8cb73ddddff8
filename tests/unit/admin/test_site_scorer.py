"""The scorer of the ordinary site catches false warnings and misses, and believes only what the journal confirms."""

import json
import math
from collections import defaultdict

import pytest
from support.ordinary_site.journal import Event
from support.ordinary_site.scoring.expected import ACCEPTED
from support.ordinary_site.scoring.readings import reading_of
from support.ordinary_site.scoring.report import report
from support.ordinary_site.scoring.score import Truth, score_of
from support.ordinary_site.stories import SICK, STORIES
from support.ordinary_site.truth import RECOVERY_S, Span

RUN = Span(0, 600)
TRUTH = Truth(RUN, {"steady-java": [Span(0, 500)], "poison-one": [Span(100, 600)]}, [], [])
SKIP = {"change": "group reset", "arguments": {"to_offset": 8}}
on_every_source = pytest.mark.parametrize("source", ["health", "lag", "exporter", "burrow"])


def observation(source, at_s, output):
    return {"monitor": "logctl", "source": source, "started_s": at_s, "at_s": at_s, "output": output}


def cause(kind, subject, **fields):
    texts = {"name": f"{kind} {subject}", "title": "", "detail": "", "effects": [], "remedies": []}
    return {"kind": kind, "subject": subject, "severity": "warning", **texts, **fields}


def health(at_s, *causes, complete=True):
    return observation("health", at_s, {"clusters": [{"causes": causes}], "complete": complete})


def verdict(source, at_s, group, word):
    if source == "health":
        return health(at_s) if word == "ok" else health(at_s, cause(f"group-{word}", f"group {group}"))
    outputs = {
        "lag": {"groups": [{"name": group, "diagnosis": word}]},
        "exporter": [f'logctl_consumergroup_verdict{{consumergroup="{group}",verdict="{word}"}} 1'],
        "burrow": {group: ["OK" if word == "ok" else "ERR"]},
    }
    return observation(source, at_s, outputs[source])


def score(*observations, truth=TRUTH):
    return score_of([*map(reading_of, observations)], truth)


def confirmed(story, **events):
    journal = defaultdict(list, {name: [*map(Event._make, pairs)] for name, pairs in events.items()})
    return STORIES[story].confirm(journal, RUN)


@on_every_source
@pytest.mark.parametrize(("at_s", "is_false"), [(200, True), (550, False)])
def test_a_warning_is_false_while_the_story_is_confirmed_healthy(source, at_s, is_false):
    result = score(verdict(source, at_s, "steady-java", "stalled"))
    assert ("steady-java" in result.false_warnings) == is_false


@on_every_source
@pytest.mark.parametrize(("at_s", "is_in_time"), [(220, True), (221, False)])
def test_the_delay_counts_from_the_start_of_the_fault(source, at_s, is_in_time):
    result = score(verdict(source, 150, "poison-one", "ok"), verdict(source, at_s, "poison-one", "stalled"))
    assert result.named_after_s == {"poison-one": {source: at_s - 100}}
    assert result.meets_goals == is_in_time


@on_every_source
def test_ok_is_wrong_even_after_the_fault_was_named(source):
    result = score(verdict(source, 150, "poison-one", "stalled"), verdict(source, 300, "poison-one", "ok"))
    assert list(result.wrong_ok) == ["poison-one"]
    assert not result.meets_goals


@pytest.mark.parametrize(
    "answer",
    [
        health(300, complete=False),
        health(300, cause("group-stalled", "group poison-one", severity="info")),
        verdict("lag", 300, "poison-one", None),
        verdict("lag", 300, "poison-one", "stopped"),
        observation("exporter", 300, None),
    ],
)
def test_unknown_or_another_cause_is_a_miss_but_no_wrong_ok(answer):
    result = score(answer)
    assert result.missed == ["poison-one"]
    assert result.first_named_s("poison-one") == math.inf
    assert not result.wrong_ok


@pytest.mark.parametrize("fields", [{"severity": "info"}, {"muted_until_ms": 1}])
def test_a_skip_is_wrong_for_a_healthy_group_even_without_a_warning(fields):
    causes = (cause("group-stalled", f"group {story}", remedies=[SKIP], **fields) for story in TRUTH.spans)
    result = score(health(200, *causes))
    assert list(result.wrong_remedies) == ["steady-java"]
    assert not result.false_warnings


def test_a_merged_cause_counts_for_each_story_that_it_names():
    moves = cause("other", "cluster", name="other stuck-moves", effects=["partition throttled-move-0: no progress"])
    groups = cause("group-stalled", "cluster", detail="quota-limited, steady-java-x and 2 more")
    reading = reading_of(health(0, moves, groups))
    assert reading.warnings == {"throttled-move": {"stuck-moves"}, "quota-limited": {"group-stalled"}}
    assert not reading.fine


def test_a_warning_about_the_cluster_is_excused_only_by_an_outage():
    answer = health(200, cause("quorum-at-risk", "cluster"))
    assert list(score(answer).other_warnings) == ["cluster"]
    assert not score(answer, truth=TRUTH._replace(outages=[Span(190, 300)])).other_warnings


def test_every_sick_story_has_a_cause():
    assert list(ACCEPTED.keys() ^ {story.name for story in SICK}) == []


def test_no_story_is_confirmed_without_events():
    assert [story for story in STORIES if confirmed(story)] == []


def test_a_consumer_is_not_confirmed_healthy_while_a_record_waits():
    spans = confirmed("steady-java", produced=[(10, 0), (100, 1), (500, 2)], processed=[(11, 0), (200, 1)])
    assert spans == [Span(0, 100), Span(200 + RECOVERY_S, 500)]


def test_a_stopped_consumer_is_sick_until_it_processes_a_record():
    assert confirmed("job-ended", stopped=[(50, 0)], produced=[(70, 1)], processed=[(300, 1)]) == [Span(50, 300)]


def test_a_run_is_scored_from_files_that_are_still_written(tmp_path):
    (tmp_path / "journal.txt").write_text("0 steady-java selected 0\n1 steady-java processed 0\n2 stea")
    (tmp_path / "observations.jsonl").write_text(json.dumps(verdict("lag", 5, "steady-java", "stalled")) + "\n{")
    assert "false warning: steady-java [stalled]" in report(tmp_path)
