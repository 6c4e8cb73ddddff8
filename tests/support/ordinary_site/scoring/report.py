"""Scores a saved or running run, and prints the result."""

from __future__ import annotations

import json
import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import pairwise
from pathlib import Path

from support.ordinary_site.journal import read_journal
from support.ordinary_site.scoring.expected import ACCEPTED, is_consumer_group
from support.ordinary_site.scoring.readings import Reading, reading_of
from support.ordinary_site.scoring.score import Score, Truth, score_of, truth_of
from support.ordinary_site.truth import Span
from tabulate import tabulate


def load_run(folder: Path) -> tuple[Truth, dict[str, list[Reading]]]:
    """Return the truth of a run, and the readings of each monitor."""
    monitors = defaultdict(list)
    with (folder / "observations.jsonl").open() as lines:
        for reading in (reading_of(json.loads(line)) for line in lines if line.endswith("\n")):
            monitors[reading.monitor].append(reading)
    every = [reading for readings in monitors.values() for reading in readings]
    times_s = [time_s for reading in every for time_s in (reading.started_s, reading.at_s)] or [0]
    return truth_of(read_journal(folder / "journal.txt"), Span(min(times_s), max(times_s) + 0.001)), monitors


def report(folder: Path, *, with_details: bool = True) -> str:
    truth, monitors = load_run(folder)
    lines, rows = [], []
    for monitor, readings in sorted(monitors.items()):
        score = score_of(readings, truth)
        if with_details:
            lines += [f"\n== {monitor}", *_coverage(readings, truth), *_details(score, truth)]
        confirmed = {story for story, spans in truth.spans.items() if spans}
        if readings[0].source != "burrow":
            goals = "met" if score.meets_goals else "missed"
            rows.append([monitor, *_totals(score, confirmed), len(score.other_warnings), goals])
        if "burrow" in monitors:
            rows.append([f"{monitor}, consumer groups", *_totals(score, set(filter(is_consumer_group, confirmed)))])
    headers = ["stories", "false warning", "wrong remedy", "named in time", "late", "called ok", "other", "goals"]
    lines.append(f"\n== after {truth.run.end_s - truth.run.start_s:.0f} s, in the phase {truth.phase_at(math.inf)}")
    return "\n".join([*lines, *(_truth_lines(truth) if with_details else ()), tabulate(rows, headers)])


def _totals(score: Score, stories: set[str]) -> list[object]:
    sick = stories & score.named_after_s.keys()
    missed = sick.intersection(score.missed)
    return [
        f"{len(stories & score.false_warnings.keys())} of {len(stories - ACCEPTED.keys())}",
        len(stories & score.wrong_remedies.keys()),
        f"{len(sick - missed)} of {len(sick)}",
        sum(score.first_named_s(story) < math.inf for story in missed),
        len(stories & score.wrong_ok.keys()),
    ]


def _truth_lines(truth: Truth) -> Iterator[str]:
    start_s = truth.run.start_s
    yield "phases: " + ", ".join(f"{phase} from {at_s - start_s:.0f} s" for at_s, phase in truth.phases)
    for story, spans in truth.spans.items():
        times = ", ".join(f"{span.start_s - start_s:.0f} to {span.end_s - start_s:.0f} s" for span in spans)
        if not spans:
            yield f"{story}: NOT CONFIRMED by the journal, and not scored"
        elif spans != [truth.run]:
            yield f"{story}: {'sick' if story in ACCEPTED else 'healthy only'} from {times}"


def _coverage(readings: Sequence[Reading], truth: Truth) -> Iterator[str]:
    """Describe how much each source reported, because a source without answers raises no false warning."""
    healthy = {story for story in truth.spans if story not in ACCEPTED and is_consumer_group(story)}
    for source in sorted({reading.source for reading in readings}):
        attempts = [reading for reading in readings if reading.source == source]
        answers = [reading for reading in attempts if reading.is_answer]
        times_s = [truth.run.start_s, *(reading.at_s for reading in answers), truth.run.end_s]
        gap_s = max(later - earlier for earlier, later in pairwise(times_s))
        fine = sum(len(healthy & reading.fine) for reading in answers) / max(1, len(healthy) * len(answers))
        counts = f"{len(answers)} answers, {len(attempts) - len(answers)} failures"
        yield f"{source}: {counts}, longest gap {gap_s:.0f} s, healthy groups called ok {fine:.0%}"


def _details(score: Score, truth: Truth) -> Iterator[str]:
    sources = sorted({source for times_s in score.named_after_s.values() for source in times_s})
    rows = [
        [story, *(_delay_text(times_s.get(source)) for source in sources), "MISSED" if story in score.missed else ""]
        for story, times_s in sorted(score.named_after_s.items())
    ]
    yield tabulate(rows, ["named after seconds", *sources, "goal"], disable_numparse=True)
    for title, mistakes in (
        ("false warning", score.false_warnings),
        ("remedy that drops records", score.wrong_remedies),
        ("called ok", score.wrong_ok),
        ("other cause", score.wrong_causes),
        ("other warning", score.other_warnings),
    ):
        for story, readings in sorted(mistakes.items()):
            words = sorted({word for reading in readings for word in reading.warnings.get(story, ())})
            first_s, last_s = (reading.at_s - truth.run.start_s for reading in (readings[0], readings[-1]))
            by_source = _counts([reading.source for reading in readings])
            by_phase = _counts([truth.phase_at(reading.at_s) for reading in readings])
            yield f"{title}: {story} [{' '.join(words)}] {first_s:.0f} to {last_s:.0f} s; {by_source}; {by_phase}"


def _delay_text(delay_s: float | None) -> str:
    return "-" if delay_s is None else "never" if delay_s == math.inf else f"{delay_s:.0f}"


def _counts(names: list[str]) -> str:
    return ", ".join(f"{name} {count}" for name, count in Counter(names).items())
