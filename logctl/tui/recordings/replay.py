"""The dashboard on a recording: the same screens, and a line with the position in time."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import Any, Final, cast

from rich.text import Text
from textual import events
from textual.app import ComposeResult
from textual.widgets import Static

from logctl.admin.listings.units import duration_text, time_text
from logctl.tui.app import DashboardApp
from logctl.tui.control.actions import Action, Dashboard
from logctl.tui.data.collect import Item, Reading
from logctl.tui.data.store import ReadingStore
from logctl.tui.recordings.player import RecordingPlayer

_TURN_S: Final = 0.25
_STEP_S: Final = 10.0
_LONG_STEP_S: Final = 300.0
_NOT_HERE: Final = ("refresh", "freeze", "slower", "faster", "contexts.show")
"""Actions of the dashboard that need a cluster, and change nothing there."""


class TimeSlider(Static):
    """Position, findings ('!') and speed. A click goes to that time."""

    def __init__(self, player: RecordingPlayer) -> None:
        super().__init__(id="slider", classes="bar", markup=False)
        self._player = player
        self._track = (0, 1)

    def on_mount(self) -> None:
        self.set_interval(_TURN_S, self.turn)
        self.turn()

    def on_resize(self) -> None:
        self.turn()

    def turn(self) -> None:
        """Play on, and show where that is."""
        self._player.turn()
        text = self._text()
        if self.content != text:
            self.update(text, layout=False)

    def on_click(self, event: events.Click) -> None:
        first, width = self._track
        place = event.get_content_offset(self)
        if place is not None and first <= place.x < first + width:
            self._player.go_to_share((place.x - first) / max(1, width - 1))
            self.turn()

    def _text(self) -> Text:
        player = self._player
        now = (time_text(int(player.now_s() * 1000)) or "")[:19].replace("T", " ")
        state = f"playing x{player.speed:g}" if player.playing else "paused"
        length_ms = int(player.recording.ended_s - player.recording.began_s) * 1000
        after = f" {duration_text(length_ms)}  {state:13}"
        width = max(1, self.size.width - len(now) - 1 - len(after))
        self._track = (len(now) + 1, width)
        return Text.assemble((now, "bold"), " ", self._track_text(width), after)

    def _track_text(self, width: int) -> Text:
        recording = self._player.recording
        length_s = max(0.001, recording.ended_s - recording.began_s)
        cells = ["─"] * width
        for finding in self._player.findings:
            cells[round((finding.at_s - recording.began_s) / length_s * (width - 1))] = "!"
        place = round(self._player.share * (width - 1))
        text = Text("".join(cells))
        text.stylize("bold reverse", place, place + 1)
        if cells[place] == "─":
            text = Text.assemble(text[:place], ("●", "bold"), text[place + 1 :])
        return text


class ReplayApp(DashboardApp):
    """Changes nothing: there is no cluster."""

    waits_for = "no health check yet"

    def __init__(self, player: RecordingPlayer, first: tuple[str, str] = ("overview", "")) -> None:
        super().__init__(None, player.deliver_to, ReadingStore(player.now_s), first)
        self.store.pace = math.inf
        self.mode_title, self.mode_actions = "Replay", ACTIONS
        self.player: RecordingPlayer = player
        self.title = player.recording.cluster
        self.sub_title = "recorded"

    def compose(self) -> ComposeResult:
        for widget in super().compose():
            if widget.id == "hints":
                yield TimeSlider(self.player)
            yield widget

    async def on_mount(self) -> None:
        if self.player.recording.damage:
            self.say(self.player.recording.damage, error=True)

    def take(self, reading: Reading) -> None:
        """The player runs in the thread of the screen, and delivers many readings at once after a jump."""
        self.store.put(reading)
        self.refresh_soon()

    def actions(self) -> list[Action]:
        """A key that the replay and a view both have is the replay's."""
        keys = {key for action in ACTIONS for key in action.key.split("|")}
        usual = [action for action in super().actions() if action.name not in _NOT_HERE]
        return [
            action._replace(key="") if action not in ACTIONS and keys & set(action.key.split("|")) else action
            for action in usual
        ]

    def moved(self) -> None:
        """Show the position at once."""
        self.query_one(TimeSlider).turn()
        self.refresh_soon()


def _replay(act: Callable[[ReplayApp], Any]) -> Callable[[Dashboard, Sequence[Item]], None]:
    def run(dashboard: Dashboard, items: Sequence[Item]) -> None:
        app = cast(ReplayApp, dashboard)
        act(app)
        app.moved()

    return run


def _step(seconds: float) -> Callable[[Dashboard, Sequence[Item]], None]:
    return _replay(lambda app: app.player.go_to(app.player.now_s() + seconds))


def _finding(step: int) -> Callable[[Dashboard, Sequence[Item]], None]:
    def act(app: ReplayApp) -> None:
        found = app.player.go_to_finding(step)
        app.say(
            found.sentence
            if found is not None
            else f"the dashboard recording has no health finding {'after' if step > 0 else 'before'} the time shown"
        )

    return _replay(act)


def _share(share: Callable[[float], float]) -> Callable[[Dashboard, Sequence[Item]], None]:
    return _replay(lambda app: app.player.go_to_share(share(app.player.share)))


ACTIONS: Final = (
    Action("replay.play", "Play, pause", _replay(lambda app: app.player.play(not app.player.playing)), "p"),
    Action("replay.next-finding", "Next finding", _finding(1), "'"),
    Action("replay.finding-before", "Previous finding", _finding(-1), ";", hint=False),
    Action("replay.back", "Back 10 s", _step(-_STEP_S), "left|,"),
    Action("replay.on", "Forward 10 s", _step(_STEP_S), "right|."),
    Action("replay.far-back", "Back 5 min", _step(-_LONG_STEP_S), "{", hint=False),
    Action("replay.far-on", "Forward 5 min", _step(_LONG_STEP_S), "}", hint=False),
    Action("replay.faster", "Faster", _replay(lambda app: app.player.change_speed(1)), "+"),
    Action("replay.slower", "Slower", _replay(lambda app: app.player.change_speed(-1)), "-"),
    Action("replay.tenth-back", "Back 10%", _share(lambda share: share - 0.1), "(", hint=False),
    Action("replay.tenth-on", "Forward 10%", _share(lambda share: share + 0.1), ")", hint=False),
    Action("replay.start", "Go to start of recording", _share(lambda share: 0.0), "0", hint=False),
    Action("replay.end", "Go to end of recording", _share(lambda share: 1.0), "$", hint=False),
)
"""What can be done with a recording."""
