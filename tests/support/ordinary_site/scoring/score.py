"""Compares the readings of one monitor with what really happened."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from support.ordinary_site.journal import Events
from support.ordinary_site.scoring.expected import ACCEPTED, accepted_words, goal_s
from support.ordinary_site.scoring.readings import BROKER_STORIES, Reading
from support.ordinary_site.stories import STORIES
from support.ordinary_site.truth import Span, broker_is_away

_BURROW_WARM_UP_S: Final = 120
"""Burrow judges a group by its earlier commits, which the groups of a new site lack."""
_REJOIN_S: Final = 90
"""How long warnings about the cluster may outlast the outage of a broker."""


class Truth(NamedTuple):
    run: Span
    spans: Mapping[str, list[Span]]
    """For each story that was played, the times in which the journal confirms the story."""
    phases: list[tuple[float, str]]
    outages: list[Span]

    def phase_at(self, at_s: float) -> str:
        return next((phase for start_s, phase in reversed(self.phases) if start_s <= at_s), "plain")


def truth_of(journal: Mapping[str, Events], run: Span) -> Truth:
    played = [story for name, story in STORIES.items() if journal[name]["selected"]]
    phases = sorted((event.at_s, phase) for phase, events in journal["phase"].items() for event in events)
    outages = [span for name in BROKER_STORIES for span in broker_is_away(journal[name], run)]
    return Truth(run, {story.name: story.confirm(journal[story.name], run) for story in played}, phases, outages)


def _by_story() -> dict[str, list[Reading]]:
    return defaultdict(list)


@dataclass
class Score:
    false_warnings: dict[str, list[Reading]] = field(default_factory=_by_story)
    other_warnings: dict[str, list[Reading]] = field(default_factory=_by_story)
    """Warnings about a subject that is no story, or about a story that is not sick yet, while all brokers run."""
    wrong_remedies: dict[str, list[Reading]] = field(default_factory=_by_story)
    wrong_ok: dict[str, list[Reading]] = field(default_factory=_by_story)
    """The readings that call a story fine which has been sick for longer than its goal."""
    wrong_causes: dict[str, list[Reading]] = field(default_factory=_by_story)
    named_after_s: dict[str, dict[str, float]] = field(default_factory=lambda: defaultdict(dict))
    """By sick story and source, the seconds until the right cause; infinite if the source never gave that cause."""

    def first_named_s(self, story: str) -> float:
        return min(self.named_after_s[story].values())

    @property
    def missed(self) -> list[str]:
        """The sick stories that no source named within the goal."""
        return [story for story in self.named_after_s if self.first_named_s(story) > goal_s(story)]

    @property
    def meets_goals(self) -> bool:
        return not (self.false_warnings or self.other_warnings or self.wrong_remedies or self.wrong_ok or self.missed)


def score_of(readings: Sequence[Reading], truth: Truth) -> Score:
    score = Score()
    for reading in readings:
        _score_other_warnings(score, reading, truth)
        is_warming_up = reading.source == "burrow" and reading.at_s < truth.run.start_s + _BURROW_WARM_UP_S
        for story, spans in truth.spans.items():
            span = next((span for span in spans if span.covers(reading.at_s)), None)
            if span is None:
                continue
            if story in reading.drops and not (story in ACCEPTED and ACCEPTED[story].may_drop_records):
                score.wrong_remedies[story].append(reading)
            if story in ACCEPTED:
                _score_sick(score, reading, story, span)
            elif story in reading.warnings and span.covers(reading.started_s) and not is_warming_up:
                score.false_warnings[story].append(reading)
    _add_misses(score, readings, truth)
    return score


def _score_sick(score: Score, reading: Reading, story: str, span: Span) -> None:
    accepted = accepted_words(story, reading.report)
    if accepted & reading.warnings.get(story, set()):
        score.named_after_s[story].setdefault(reading.source, reading.at_s - span.start_s)
    elif accepted and reading.started_s - span.start_s > goal_s(story):
        if story in reading.warnings:
            score.wrong_causes[story].append(reading)
        elif story in reading.fine and reading.source != "health-once":  # one sample cannot show a trend
            score.wrong_ok[story].append(reading)


def _add_misses(score: Score, readings: Sequence[Reading], truth: Truth) -> None:
    """Enter each watcher that never named a story, if the story was sick for as long as its goal."""
    watchers = sorted({reading.report for reading in readings})
    for story, spans in truth.spans.items():
        if story in ACCEPTED and any(span.end_s - span.start_s >= goal_s(story) for span in spans):
            for watcher in watchers:
                if accepted_words(story, watcher):
                    score.named_after_s[story].setdefault(watcher, math.inf)


def _score_other_warnings(score: Score, reading: Reading, truth: Truth) -> None:
    if any(span.start_s <= reading.at_s <= span.end_s + _REJOIN_S for span in truth.outages):
        return
    for subject in reading.warnings:
        spans = truth.spans.get(subject)
        is_early = subject in ACCEPTED and spans and reading.at_s < spans[0].start_s
        if spans is None or is_early or subject in BROKER_STORIES:
            score.other_warnings[subject].append(reading)
