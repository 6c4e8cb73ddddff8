"""Recordings: what is written can be read, also when the file is not whole, and is played at its own times."""

from __future__ import annotations

import gzip
import json
import stat
from pathlib import Path

import pytest
from support.dashboard import Dashboard
from support.waiting import wait_until

from logctl.admin.nodes.cluster_view import PartitionCounts
from logctl.common.errors import OperationFailed, UsageError
from logctl.security.secrets import Secret
from logctl.tui.data.cluster_state import shown_causes
from logctl.tui.data.collect import PolledSource, Reading, ReadItems
from logctl.tui.data.sources import HEALTH
from logctl.tui.data.store import ReadingStore
from logctl.tui.recordings.player import RecordingPlayer
from logctl.tui.recordings.recorder import ReadingRecorder
from logctl.tui.recordings.recording import ReadingEncoder, header, load
from logctl.tui.recordings.replay import ReplayApp
from logctl.tui.view import view_class
from logctl.tui.views import VIEWS


def reading(source, items, read_s=50.0, **facts):
    return Reading(source, ReadItems(items, facts=facts), read_s)


def item(name, **more):
    return {"name": name, **more}


def finding(severity, subject):
    return item(subject, severity=severity, subject=subject, sentence="is wrong", check="x", hint="")


A, B, C = item("a", size=1), item("b", size=2), item("c", size=3)
STEPS = [
    reading("topics", [A, B]),
    reading("topics", [A, B]),
    reading("topics", [A, item("b", size=5), C]),
    reading("topics", [C, A]),
    reading("topics", [C, A], total=7),
    reading("topics", [C, A], total=7)._replace(error=OperationFailed("no answer")),
    Reading("topics", error=OperationFailed("no answer")),
    reading("topics", [A, B]),
]


def written(path: Path, readings, *, end=True) -> bytes:
    encoder = ReadingEncoder()
    lines = [header("here"), *(encoder.line(100.0 + at, one) for at, one in enumerate(readings))]
    path.write_bytes(gzip.compress(b"".join(lines)))
    return b"".join(lines)


def plain(one: Reading):
    value = one.value
    found = None if value is None else (list(value.items), dict(value.errors), dict(value.facts))
    return one.source, found, one.read_s, one.error and one.error.message


def test_what_is_written_is_read(tmp_path):
    written(tmp_path / "file", STEPS)
    found = load(tmp_path / "file")
    assert [plain(one.reading) for one in found.readings["topics"]] == [plain(one) for one in STEPS]
    assert (found.cluster, found.began_s, found.ended_s, found.damage) == ("here", 100.0, 107.0, "")


def test_any_reading_can_be_asked_for(tmp_path):
    steps = [reading("topics", [item("a", size=number // 2), *([B] if number % 3 else [])]) for number in range(200)]
    written(tmp_path / "file", steps)
    found = load(tmp_path / "file").readings["topics"]
    for place in (0, 199, 64, 63, 70, 69, 130, 131, 5):
        assert plain(found[place].reading) == plain(steps[place])


def test_an_unchanged_value_is_not_copied(tmp_path):
    items = [item(f"topic-{number}", partitions=3) for number in range(1000)]
    lines = written(tmp_path / "file", [reading("topics", items), reading("topics", list(items))]).splitlines()
    assert len(lines[2]) < 120
    changed = [*items[:500], item("topic-500", partitions=4), *items[501:]]
    lines = written(tmp_path / "file", [reading("topics", items), reading("topics", changed)]).splitlines()
    assert len(lines[2]) < 200


def test_a_file_that_was_cut_off_is_read_to_its_last_line(tmp_path):
    path = tmp_path / "file"
    written(path, [reading("topics", [item(f"{at}-{number}" * 9) for number in range(50)]) for at in range(40)])
    path.write_bytes(path.read_bytes()[:-900])
    found = load(path)
    assert 0 < len(found.readings["topics"]) < 40
    assert found.damage.startswith(
        "the dashboard recording was cut off, or is still being written: no data after 1970-01-01"
    )


def test_a_damaged_file_is_read_to_the_damage(tmp_path):
    path = tmp_path / "file"
    lines = written(path, STEPS).splitlines(keepends=True)
    path.write_bytes(gzip.compress(b"".join([*lines[:3], b'{"source":"topics","at_s":"x"}\n', *lines[3:]])))
    found = load(path)
    assert len(found.readings["topics"]) == 2
    assert "damaged" in found.damage


NEWER = json.dumps({"format": "logctl recording", "version": 99, "cluster": "x"}).encode() + b"\n"


@pytest.mark.parametrize(
    ("content", "said"),
    [
        (b"", "is not a dashboard recording"),
        (b"a text\n", "is not a dashboard recording"),
        (gzip.compress(b"a text\n"), "is not a dashboard recording"),
        (gzip.compress(b"[1]\n"), "is not a dashboard recording"),
        (gzip.compress(NEWER), "has recording format version 99"),
        (gzip.compress(header("here")), "contains no data"),
        (gzip.compress(header("here") + b"{}\n"), "contains no data"),
    ],
    ids=["empty", "text", "compressed text", "a list", "newer", "no more than its header", "no reading"],
)
def test_a_file_that_cannot_be_shown_gets_a_sentence(tmp_path, content, said):
    path = tmp_path / "file"
    path.write_bytes(content)
    with pytest.raises(UsageError, match=said):
        load(path)


def test_a_missing_file_gets_a_sentence(tmp_path):
    with pytest.raises(UsageError, match="No such file"):
        load(tmp_path / "none")


def test_the_file_is_its_owners_and_replaces_nothing(tmp_path):
    path = tmp_path / "file"
    recorder = ReadingRecorder(path, "here")
    recorder.put(reading("users", [item("alice", password=Secret("hunter2"))]))
    recorder.close()
    assert stat.S_IMODE(path.stat().st_mode) == 0o600
    assert b"hunter2" not in gzip.decompress(path.read_bytes())
    with pytest.raises(UsageError, match="already exists"):
        ReadingRecorder(path, "here")


def test_what_was_recorded_can_be_read_before_the_end(tmp_path, monkeypatch):
    monkeypatch.setattr("logctl.tui.recordings.recorder._FLUSH_EVERY_S", 0.01)
    recorder = ReadingRecorder(tmp_path / "file", "here")
    recorder.put(STEPS[0])

    wait_until(lambda: recorder.size_bytes > 100, "the first flush")
    assert plain(load(tmp_path / "file").readings["topics"][0].reading) == plain(STEPS[0])
    recorder.close()


# -- playing -----------------------------------------------------------------------------------------------------------


@pytest.fixture
def recorded(tmp_path):
    """Ten seconds: a topic appears after five, a finding after seven."""
    facts = {
        "verdict": "healthy",
        "brokers": 3,
        "topics": 1,
        "partitions": 1,
        **dict.fromkeys(PartitionCounts._fields, 0),
    }
    encoder = ReadingEncoder()
    orders = item("orders", partitions=1, replication_factor=1, id="x", internal=False)
    clicks = item("clicks", partitions=1, replication_factor=1, id="y", internal=False)
    each = [
        (1000.0, reading("health", [], 1000.0, **facts)),
        (1001.0, reading("topics", [orders], 1001.0)),
        (1005.0, reading("topics", [orders, clicks], 1005.0)),
        (1007.0, reading("health", [finding("warning", "topic orders")], 1007.0, **facts)),
        (1010.0, reading("topics", [orders, clicks], 1010.0)),
    ]
    lines = [header("here"), *(encoder.line(at_s, one) for at_s, one in each)]
    path = tmp_path / "recorded"
    path.write_bytes(gzip.compress(b"".join(lines)))
    return load(path)


class Clock:
    now_s = 0.0

    def __call__(self):
        return self.now_s


@pytest.fixture
def played(recorded):
    clock, got = Clock(), []
    player = RecordingPlayer(recorded, clock).deliver_to(got.append)
    return player, clock, got


def test_readings_come_at_their_times(played):
    player, clock, got = played
    player.watch([PolledSource("topics", 1.0, lambda session, visible: ReadItems(()))])
    assert "has this view's data only from 1970-01-01T00:16:41" in got[-1].error.message
    clock.now_s = 2.0
    player.turn()
    player.turn()
    assert [len(one.value.items) for one in got[1:]] == [1]
    player.change_speed(1)
    clock.now_s = 4.0
    player.turn()
    assert (player.now_s(), len(got[-1].value.items)) == (1006.0, 2)
    player.go_to(1002.0)
    assert len(got[-1].value.items) == 1
    clock.now_s = 99.0
    player.turn()
    assert (player.playing, player.now_s()) == (False, 1010.0)


def test_a_source_that_was_not_recorded_says_so(played):
    player, _, got = played
    player.watch([PolledSource("acls", 1.0, lambda session, visible: ReadItems(()))])
    assert got[0].error.message == "this view's data is not in the dashboard recording"


def test_it_goes_from_finding_to_finding(played):
    player, _, _ = played
    assert player.go_to_finding(1).sentence == "warning: topic orders: is wrong"
    assert player.now_s() == 1007.0
    assert player.go_to_finding(1) is None
    assert player.go_to_finding(-1) is None


def test_the_screens_show_a_recording(recorded):
    player = RecordingPlayer(recorded)
    player.play(playing=False)
    dash = Dashboard(ReplayApp(player, ("topics", "")), (80, 24))
    dash.start()
    try:
        dash.wait_for("here  HEALTHY   3 brokers · 1 topic")
        dash.wait_for("1970-01-01 00:16:40")
        dash.press("'")
        dash.wait_for("topic orders: is wrong")
        dash.wait_for("clicks")
        dash.press("left")
        dash.wait_until_gone("clicks")
        dash.press(")", "n")
        dash.wait_for("New topic: a replayed recording is read-only")
        dash.press("p")
        dash.wait_for("playing x1")
        dash.press("+")
        dash.wait_for("playing x2")
    finally:
        dash.stop()


@pytest.mark.slow
def test_every_view_opens_on_a_recording(recorded):
    player = RecordingPlayer(recorded)
    player.play(playing=False)
    dash = Dashboard(ReplayApp(player), (80, 24))
    dash.start()
    try:
        for name in VIEWS:
            dash.burst(":", *(f"{name} orders" if view_class(name).needs else name), "enter")
            wait_until(lambda name=name: dash.app.view.name == name, f"the view {name}")
            dash.wait_for("Busiest topics" if name == "overview" else view_class(name).title)
            assert "recorded" in dash.text()
    finally:
        dash.stop()


def test_the_time_before_the_first_health_check_is_no_outage(tmp_path):
    written(tmp_path / "file", [reading("topics", []), Reading("health", error=OperationFailed("no answer"))])
    store = ReadingStore()
    player = RecordingPlayer(load(tmp_path / "file"), Clock()).deliver_to(store.put)
    player.watch([HEALTH])
    for share, titles in ((0, []), (1, ["No broker answers"]), (0, [])):
        player.go_to_share(share)
        assert [cause["title"] for cause in shown_causes(store)] == titles
