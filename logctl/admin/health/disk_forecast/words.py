"""Puts the forecasts of volumes into fields and sentences. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from logctl.admin.changes.hidden_topics import hidden_text
from logctl.admin.health.disk_forecast.levels import Course
from logctl.admin.health.disk_forecast.rates import DAY_S
from logctl.admin.health.disk_forecast.reading import NOTABLE_BYTES, Reason, VolumeForecast
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.topics.logdir_listing import NO_FORECAST, ForecastFields, VolumeFacts

_REASONS: Final[Mapping[Reason, str]] = {
    "compacted": "compacted {}",
    "tiered": "tiered {}",
    "backdated": "{}, whose timestamps are not the times of writing",
    "young": "{}, whose records cover less than a minute",
    "loaded": "single loads and ended writes of {}",
    "trimmed": "a part of the writes to {}, where deleted records hide the size of a record",
    "hidden": "{}",
    "settings": "{}, whose settings the current user may not read",
    "unanswered": "{}, whose offsets could not be read",
}
_NOTABLE_SHARE: Final = 0.1
"""If this share of the logs is not forecast, the level is given as a minimum."""
_YEAR_S: Final = 365 * DAY_S


def forecast_fields(forecast: VolumeForecast) -> ForecastFields:
    """Return the fields that each log directory of the volume shows."""
    course, first = forecast.course, forecast.directories[0]
    level = None
    if first.used_share is not None and first.total_bytes and course.full_in_s is None:
        level = round(first.used_share + course.peak_bytes / first.total_bytes, 6)
    outlook = _outlook(forecast, level)
    if outlook is None:
        return {**NO_FORECAST, "not_forecast": gap_texts([forecast])}
    return {
        "growth_bytes_per_day": round(sum(course.daily_bytes.values())),
        "written_bytes_per_day": round(course.written_per_s * DAY_S),
        "full_in_ms": None if course.full_in_s is None else round(course.full_in_s * 1000),
        "level_ratio": level,
        "observed_ms": None if course.span_s is None else round(course.span_s * 1000),
        "forecast": outlook,
        "not_forecast": gap_texts([forecast]),
    }


def _outlook(forecast: VolumeForecast, level: float | None) -> str | None:
    """Return the forecast in words; None if nothing is known of the logs that may grow."""
    if (full_in_s := forecast.course.full_in_s) is not None:
        return f"full in {time_text(full_in_s)}" if full_in_s <= _YEAR_S else "full in over a year"
    unknown = {reason: sizes.total() for reason, sizes in forecast.gaps.items() if reason != "loaded"}
    if unknown.get("compacted", 0) < NOTABLE_BYTES:  # the internal topics of an idle cluster
        unknown.pop("compacted", None)
    is_minimum = sum(unknown.values()) > _NOTABLE_SHARE * sum(entry.size_bytes for entry in forecast.directories)
    if is_minimum and not forecast.course.written_per_s:
        return None
    if level is None:
        return "volume size unknown"
    return f"levels off at {level:.0%}{' or more' if is_minimum else ''}"


def time_text(time_s: float) -> str:
    """Return a time in one unit: '40 min', '30 h', '12 days'."""
    if time_s < 100:
        return f"{max(1, round(time_s))} s"
    if time_s < 2 * DAY_S:
        return f"{round(time_s / 60)} min" if time_s < 6000 else f"{round(time_s / 3600)} h"
    return counted(round(time_s / DAY_S), "day")


def gap_texts(forecasts: Iterable[VolumeForecast]) -> list[str]:
    """Return a phrase for each reason why topics are not forecast. The largest topics are named."""
    by_reason: dict[Reason, Counter[str]] = {reason: Counter() for reason in _REASONS}
    for forecast in forecasts:
        for reason, sizes in forecast.gaps.items():
            by_reason[reason].update(sizes)
    texts = []
    for reason, sizes in by_reason.items():
        names = sorted(sizes, key=lambda topic: (-sizes[topic], topic))
        topics = hidden_text(len(names)) if reason == "hidden" else with_noun("topic", names)
        texts += [_REASONS[reason].format(f"{topics} ({size_text(sizes.total())})")] if names else []
    return texts


def growing_text(courses: Iterable[Course]) -> str:
    """Return the topics that grow most: 'orders (3.0 GiB a day), clicks (1.2 GiB a day) and 4 more'."""
    daily: Counter[str] = Counter()
    for course in courses:
        daily.update({topic: round(size_bytes) for topic, size_bytes in course.daily_bytes.items()})
    growing = (+daily).most_common()
    notable = [(topic, size_bytes) for topic, size_bytes in growing if size_bytes * 100 >= growing[0][1]]
    return join_names(f"{topic} ({size_text(size_bytes)} a day)" for topic, size_bytes in notable)


def footnotes(forecasts: Sequence[VolumeForecast]) -> list[str]:
    """Return the notes below a table of these volumes."""
    spans_s = sorted(span_s for forecast in forecasts if (span_s := forecast.course.span_s))
    notes = []
    if spans_s:
        spans = " to ".join(dict.fromkeys(map(time_text, (spans_s[0], spans_s[-1]))))
        notes.append(f"the forecast holds at this rate of writes, which was measured over the last {spans}")
    if growing := growing_text(forecast.course for forecast in forecasts):
        notes.append(f"growing most, with all replicas: {growing}")
    if any(len(forecast.directories) > 1 for forecast in forecasts):
        notes.append("log directories that share a volume show the growth and the forecast of the whole volume")
    return notes + [f"not forecast: {text}" for text in gap_texts(forecasts)]


def volume_facts(forecast: VolumeForecast) -> VolumeFacts:
    """Return a volume's entry for playbooks."""
    fields, course = forecast_fields(forecast), forecast.course
    brokers = sorted({entry.broker for entry in forecast.directories})
    paths, share = sorted({entry.path for entry in forecast.directories}), forecast.directories[0].used_share
    daily_bytes, growing = fields["growth_bytes_per_day"], growing_text([course])
    clauses = [] if share is None else [f"{share:.0%} used"]
    if daily_bytes:
        clauses.append(f"{'grows' if daily_bytes > 0 else 'shrinks'} by {size_text(abs(daily_bytes))} a day")
    measured = f" at this rate (measured over {time_text(course.span_s)})" if course.span_s else ""
    clauses.append(fields["forecast"] + measured)
    sentence = f"{with_noun('broker', brokers, 5)} ({join_names(paths)}): {', '.join(clauses)}"
    return {
        **fields,
        "brokers": brokers,
        "paths": paths,
        "disk_used": share,
        "growing_topics": growing or "none",
        "sentence": sentence,
    }
