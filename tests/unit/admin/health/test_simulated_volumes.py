"""The forecast of volumes, held against simulated logs with segments and retention."""

from __future__ import annotations

import random
from bisect import bisect_left

import pytest
from support.fakes.cluster_views import GIB, MIB, SOUND, causes

from logctl.admin.health.causes.evidence import RetentionRules
from logctl.admin.health.disk_forecast import rates
from logctl.admin.health.disk_forecast.alarms import alarms_of, deciding_logs
from logctl.admin.health.disk_forecast.levels import Projection
from logctl.admin.health.disk_forecast.reading import growing_log
from logctl.admin.moves.past_traffic import WrittenLog
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.admin.partition_offsets import OffsetAndTimestamp

MINUTE, HOUR, DAY = 60, 3600, 86_400
RECORD_BYTES = 1000
NOW_MS = 1_800_000_000_000
FOREVER = RetentionRules()


class SimulatedLog:
    """A log that gets a batch in each step, of `rate(time)` bytes a second, and deletes segments as a broker does."""

    def __init__(self, rules, rate, age_s, step_s):
        self.rules, self.rate, self.step_s = rules, rate, step_s
        self.times_s, self.offsets = [], [0]
        self.segments = [0]
        """The index of each segment's first batch."""
        self.now_s = -(age_s // step_s) * step_s
        self.run(0)

    def bytes_from(self, batch):
        return (self.offsets[-1] - self.offsets[batch]) * RECORD_BYTES

    @property
    def size(self):
        return self.bytes_from(self.segments[0])

    def run(self, until_s):
        """Return the size after each step."""
        rules, segments, sizes = self.rules, self.segments, []
        while self.now_s < until_s:
            self.now_s += self.step_s
            if count := round(self.rate(self.now_s) * self.step_s / RECORD_BYTES):
                if (size := self.bytes_from(segments[-1])) and (
                    size + count * RECORD_BYTES > rules.segment_bytes
                    or (self.now_s - self.times_s[segments[-1]]) * 1000 >= rules.segment_ms
                ):
                    segments.append(len(self.times_s))
                self.times_s.append(self.now_s)
                self.offsets.append(self.offsets[-1] + count)
            sizes.append(self.size)
            while len(segments) > 1 and (
                0 <= rules.retention_ms < (self.now_s - self.times_s[segments[1] - 1]) * 1000
                or 0 <= rules.retention_bytes <= self.bytes_from(segments[1])
            ):
                del segments[0]
        return sizes

    def search(self, at_s):
        batch = bisect_left(self.times_s, at_s, self.segments[0])
        if batch == len(self.times_s):
            return OffsetAndTimestamp(-1, -1, -1)
        return OffsetAndTimestamp(self.offsets[batch], NOW_MS + self.times_s[batch] * 1000, 0)


def read(logs):
    """Return what one reading finds out about the logs, which are given by topic and partition."""
    written = {}
    for place, log in logs.items():
        spot = log.search(-rates.WEEK_S)
        written[place] = WrittenLog(log.offsets[log.segments[0]], spot.offset, log.offsets[-1], NOW_MS - spot[1])

    def search(sets):
        return [{place: logs[place].search((at - NOW_MS) / 1000) for place, at in times.items()} for times in sets]

    found = rates.write_rates(written, search, NOW_MS)
    return {place: growing_log(written[place], found[place], log.size, log.rules)[0] for place, log in logs.items()}


def volume(logs, free_bytes):
    """Return two log directories that share a volume."""
    replicas = [LogDirReplica(*place, log.size, 0, False) for place, log in logs.items()]
    total = free_bytes + sum(log.size for log in logs.values())
    return [BrokerLogDir(1, f"/data/{n}", total, free_bytes, False, tuple(replicas[n::2])) for n in range(2)]


def random_log(rng):
    rate, step_s = rng.uniform(1e4, 1e5), HOUR
    rules = RetentionRules(
        retention_ms=rng.choice([-1, *(days * DAY * 1000 for days in (2, 5, 10))]),
        retention_bytes=rng.choice([-1, -1, round(rate * rng.uniform(2, 10) * DAY)]),
        segment_bytes=round(rate * rng.uniform(0.2, 2) * DAY),
        segment_ms=rng.choice([DAY // 2, 7 * DAY]) * 1000,
        check_interval_ms=step_s * 1000,
        delete_delay_ms=0,
    )
    return SimulatedLog(rules, lambda _: rate, round(rng.uniform(1, 15) * DAY), step_s)


@pytest.mark.parametrize("seed", range(3))
def test_a_steady_log_levels_off_or_fills_as_forecast(seed):
    rng = random.Random(seed)
    for _ in range(50):
        log = random_log(rng)
        logs, size = {("orders", 0): log}, log.size
        free_bytes = round(log.rate(0) * rng.uniform(0.5, 10) * DAY)
        projection = Projection(read(logs))
        course, roomy = (projection.course(volume(logs, free)) for free in (free_bytes, 1 << 50))
        sizes = log.run(15 * DAY)
        slack = 0.05 * max(sizes) + 2 * log.rate(0) * log.step_s
        if log.rules.retention_ms >= 0 or log.rules.retention_bytes >= 0:
            assert roomy.full_in_s is None
            assert size + roomy.peak_bytes == pytest.approx(max(size, *sizes), abs=slack)
        if abs(max(sizes) - size - free_bytes) > slack:
            steps = next((step for step, later in enumerate(sizes, 1) if later - size >= free_bytes), None)
            assert course.full_in_s == (steps and pytest.approx(steps * log.step_s, rel=0.05, abs=2 * log.step_s))


def test_many_old_logs_do_not_peak_together():
    rng, logs = random.Random(1), {}
    for number in range(30):
        rules = RetentionRules(retention_ms=2 * DAY * 1000, segment_bytes=round(1e4 * rng.uniform(1, 2) * DAY))
        logs[f"topic-{number}", 0] = SimulatedLog(rules, lambda _: 1e4, round(rng.uniform(5, 9) * DAY), HOUR)
    size, course = sum(log.size for log in logs.values()), Projection(read(logs)).course(volume(logs, 1 << 50))
    totals = map(sum, zip(*(log.run(8 * DAY) for log in logs.values()), strict=True))
    assert size + course.peak_bytes == pytest.approx(max(totals), rel=0.08)


def test_records_that_will_expire_make_room():
    rules = RetentionRules(retention_ms=7 * DAY * 1000, segment_bytes=100 * MIB)
    logs = {
        ("old", 0): SimulatedLog(rules, lambda at_s: 1e4 * (at_s < -4 * DAY), 7 * DAY, HOUR),
        ("new", 0): SimulatedLog(rules, lambda _: 1e4, 4 * DAY, HOUR),
    }
    assert Projection(read(logs)).course(volume(logs, round(1e4 * 1.5 * DAY))).full_in_s is None


@pytest.mark.parametrize(
    ("age_s", "step_s", "rate", "expected", "warns"),
    [
        pytest.param(9 * DAY, HOUR, lambda at: 1e5, 1e5, True, id="steady"),
        pytest.param(9 * DAY, HOUR, lambda at: 24e5 * (at % DAY == 5 * HOUR), 1e5, True, id="a nightly job"),
        pytest.param(9 * DAY, HOUR, lambda at: 1.4e5 * (at < -2 * DAY), 1e5, True, id="a quiet weekend"),
        pytest.param(9 * DAY, HOUR, lambda at: 1e5 if at > -DAY else 1e3, 1e5, True, id="risen since yesterday"),
        pytest.param(20 * MINUTE, 2, lambda at: 1e5, 1e5, False, id="steady for 20 minutes"),
        pytest.param(3 * MINUTE, 1, lambda at: 1e5, 1e5, False, id="3 minutes old"),
        pytest.param(20 * MINUTE, 2, lambda at: 1e7 * (at < -3 * MINUTE), 0, False, id="a load that has just ended"),
        pytest.param(HOUR, 5, lambda at: 1e7 if at < -50 * MINUTE else 1e3, 1e3, False, id="a load, then little"),
        pytest.param(
            2 * DAY, MINUTE, lambda at: 1e8 if -600 < at < -200 else 1e3, 1e3, False, id="little, then a load"
        ),
        pytest.param(2 * DAY, MINUTE, lambda at: 1e8 if at > -300 else 1e3, 1e3, False, id="a running load"),
    ],
)
def test_only_a_lasting_rate_is_a_warning(age_s, step_s, rate, expected, warns):
    logs = {("orders", 0): SimulatedLog(FOREVER, rate, age_s, step_s)}
    found, directories = read(logs), volume(logs, round(1e5 * 3 * DAY))
    assert found["orders", 0].rate == pytest.approx(expected, rel=0.15)
    assert bool(alarms_of([directories], found)) == warns
    assert deciding_logs(directories) or not warns


def test_no_rate_is_read_for_a_volume_that_no_warning_could_reach():
    logs = {("orders", 0): SimulatedLog(FOREVER, lambda _: 1e3, DAY, HOUR)}
    assert deciding_logs(volume(logs, 100 * GIB)) == []


def test_partitions_beyond_the_examined_number_follow_their_topic(monkeypatch):
    monkeypatch.setattr(rates, "_EXAMINED", 2)
    logs = {("orders", n): SimulatedLog(FOREVER, lambda _, n=n: 1e4 * n, 3 * DAY, HOUR) for n in range(1, 6)}
    assert [log.rate for log in read(logs).values()] == pytest.approx([1e4 * n for n in range(1, 6)], rel=0.05)


def test_health_names_the_growing_topics_beside_a_new_one_and_offers_a_limit():
    logs = {
        ("orders", 0): SimulatedLog(FOREVER, lambda _: 1e5, 9 * DAY, HOUR),
        ("clicks", 0): SimulatedLog(FOREVER, lambda _: 5e4, 9 * DAY, HOUR),
        ("new", 0): SimulatedLog(FOREVER, lambda _: 5e5, 20 * MINUTE, 10),
    }
    directories = volume(logs, round(1.5e5 * 5 * DAY))
    alarms = alarms_of([directories], read(logs))
    view = SOUND._replace(log_dirs={1: tuple(directories)})
    [cause] = [one for one in causes(view, disk_alarms=alarms, retention={"orders": FOREVER}) if one["kind"] != "other"]
    assert (cause["kind"], cause["severity"]) == ("disk-filling", "warning")
    assert "5 days" in cause["title"]
    assert cause["detail"].index("orders") < cause["detail"].index("clicks")
    limit = cause["remedies"][0]["arguments"]
    assert (limit["topic"], [*limit["settings"]]) == (["orders"], ["retention.bytes"])
