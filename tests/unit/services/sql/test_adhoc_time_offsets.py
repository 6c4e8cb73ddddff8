"""The offset in a text counts wherever an ad-hoc query turns the text into a time. No cluster."""

from __future__ import annotations

import random
from datetime import UTC, date, datetime, time, timedelta, timezone

import pytest

from logctl.services.sql.model.adhoc.time_offsets import with_offsets
from logctl.services.sql.model.database import open_database

pytestmark = pytest.mark.slow

TEXT = "'2026-01-31T00:30:00+02:00'"
MOMENT = datetime(2026, 1, 30, 22, 30)


@pytest.fixture(scope="module")
def rates(tmp_path_factory) -> str:
    """The only offset comes after DuckDB's sample."""
    file = tmp_path_factory.mktemp("files") / "rates.csv"
    file.write_text("seen\n" + "2026-02-01T00:00:00\n" * 3000 + TEXT.strip("'") + "\n")
    return str(file)


@pytest.fixture(scope="module")
def database(tmp_path_factory, rates):
    with open_database(tmp_path_factory.mktemp("spill"), threads=1, allowed_paths=[rates]) as opened:
        opened.execute(f"CREATE TABLE t AS SELECT {TEXT} AS s, to_json(s) AS j, TIMESTAMP '{MOMENT}' AS ts, 1 AS v")
        yield opened


@pytest.mark.parametrize(
    ("select", "expected"),
    [
        ("s::TIMESTAMP FROM t", MOMENT),
        ("TRY_CAST(j AS DATETIME) FROM t", MOMENT),
        ("CAST(max(s) AS timestamp_ms) FROM t", MOMENT),
        ("(SELECT s FROM t)::TIMESTAMP_S", MOMENT),
        ("COLUMNS('^s')::TIMESTAMP FROM t", MOMENT),
        ("ts::TIMESTAMP FROM t", MOMENT),
        (f"TIMESTAMP {TEXT}", MOMENT),
        ("'2026-01-31 00:30:00 +0200 EET'::TIMESTAMP", MOMENT),
        ("'2026-01-30 23:30:00 Europe/Berlin'::TIMESTAMP", MOMENT),
        ("'2026-01-31 00:30:00.123456789+02'::TIMESTAMP_NS::VARCHAR", "2026-01-30 22:30:00.123456789"),
        ("TRY_CAST('2026-01-30 10:30:00 PM' AS TIMESTAMP)", None),
        ("s::DATE FROM t", date(2026, 1, 30)),
        ("s::TIME FROM t", time(22, 30)),
        ("'00:30:00+02'::TIME", time(22, 30)),
        (f"ts = {TEXT} AND s = {TEXT} FROM t", True),
        (f"'é' <> s AND ts BETWEEN {TEXT} AND {TEXT} AND ts IN ('2020-01-01', {TEXT}) FROM t", True),
        ("s = ts AND j = ts AND s || '' IN (ts) FROM t", True),
        (f"CASE ts WHEN {TEXT} THEN 1 END FROM t", 1),
        (f"least(ts + INTERVAL 1 HOUR, {TEXT}) FROM t", MOMENT),
        (f"date_diff('minute', {TEXT}, ts) FROM t", 0),
        (f"ts >= {TEXT} AS late FROM t GROUP BY ts >= {TEXT}", True),
        ("t.s::TIMESTAMP FROM t GROUP BY s::TIMESTAMP ORDER BY s::TIMESTAMP", MOMENT),
        ("s AS x FROM t WHERE x = ts", TEXT.strip("'")),
        ("count(*) FROM t a JOIN t b ON a.s = b.ts", 1),
        (f"count(*) FROM '{{rates}}' WHERE seen = {TEXT}", 1),
        (f"count(*) FROM (WITH c AS (FROM t) FROM c, unnest([ts]) AS u (x) WHERE x = {TEXT})", 1),
        (f"count(*) FROM t WHERE v IN (SELECT v FROM t WHERE ts = {TEXT})", 1),
        ("min(rates.seen)::TIMESTAMP FROM '{rates}'", MOMENT),
        ("min(seen)::TIMESTAMP FROM read_csv('{rates}', header = true)", MOMENT),
    ],
)
def test_the_offset_counts_and_the_column_keeps_its_name(database, rates, select, expected):
    select = f"SELECT {select}".format(rates=rates)
    rewritten, notices = with_offsets(database, select)
    assert (database.execute(rewritten).fetchall(), notices) == ([(expected,)], [])
    assert database.sql(rewritten).columns == database.sql(select).columns


@pytest.mark.parametrize(
    "select",
    [
        f"SELECT s = {TEXT}, s::TIMESTAMPTZ FROM t",
        "SELECT ts > '2026-01-31 12:00:00', DATE '2026-01-31', '2026-01-31T12:00:00Z'::TIMESTAMP FROM t",
        "SELECT missing FROM t",
        "PIVOT t ON v USING max(ts)",
    ],
)
def test_a_query_that_loses_no_offset_keeps_its_text(database, select):
    assert with_offsets(database, select) == (select, [])


@pytest.mark.parametrize(
    ("select", "named"),
    [
        ("SELECT [s]::TIMESTAMP[] FROM t", "a list"),
        ("""SELECT json_transform(j, '"TIMESTAMP"') FROM t""", "json_transform"),
        ("SELECT 1 FROM t JOIN (SELECT ts AS s FROM t) USING (s)", "USING"),
        ("PIVOT t ON v USING max(s::TIMESTAMP)", "PIVOT"),
    ],
)
def test_a_cast_that_cannot_be_rewritten_is_named(database, select, named):
    [notice] = with_offsets(database, select)[1]
    assert named in notice


def test_a_csv_file_keeps_its_own_format_of_times(tmp_path):
    (file := tmp_path / "local.csv").write_text("seen\n30-01-2026 22:30:00\n")
    with open_database(tmp_path, threads=1, allowed_paths=[str(file)]) as database:
        assert database.execute(with_offsets(database, f"FROM '{file}'")[0]).fetchall() == [(MOMENT,)]


def test_a_pull_query_keeps_its_casts_to_days(database):
    assert with_offsets(database, "SELECT s::DATE FROM t", is_pull=True) == ("SELECT s::DATE FROM t", [])


def test_random_times_are_those_of_python(database):
    chance = random.Random(3)
    zones = [timezone(timedelta(minutes=15 * chance.randrange(-48, 56))) for _ in range(200)]
    moments = [datetime.fromtimestamp(chance.randrange(4 * 10**12) / 1000, zone) for zone in zones]
    forms = ("%Y-%m-%dT%H:%M:%S.%f%z", "%Y-%m-%d %H:%M:%S.%f %z")
    texts = [chance.choice([moment.isoformat(), *map(moment.strftime, forms)]) for moment in moments]
    rewritten, _ = with_offsets(database, f"SELECT s::TIMESTAMP FROM unnest({texts}) AS texts (s)")
    assert [value.replace(tzinfo=UTC) for (value,) in database.execute(rewritten).fetchall()] == moments
