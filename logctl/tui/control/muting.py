"""The actions that mute and unmute a cause."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.contexts.session import FrontEnd, Session
from logctl.admin.listings.declarations import scope_remark
from logctl.admin.listings.wording import counted
from logctl.client.deadline import now_ms
from logctl.common.errors import Declined, LogctlError
from logctl.tui.control.actions import SOME, Action, Dashboard
from logctl.tui.data.cluster_state import ACTIVE, is_muted, state_of
from logctl.tui.data.collect import Item

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp


def mute_actions(incident: Item) -> Sequence[Action]:
    """Return the actions for a row. A cluster that does not answer has no cause name, and cannot be muted."""
    return (_UNMUTE if is_muted(incident) else _MUTE, _MUTE_FOR) if _can_mute(incident) else ()


def _can_mute(incident: Item) -> bool:
    return "cause_name" in incident and state_of(incident) == ACTIVE


def _title(incidents: Sequence[Item]) -> str:
    return counted(len(incidents), "marked row") if incidents[1:] else str(incidents[0]["title"])


def _set_mute(dashboard: Dashboard, incidents: Sequence[Item], duration: str | None) -> None:
    """Mute the incidents' causes for the duration, or unmute them with None. A thread waits for the cluster."""
    if other := next((incident for incident in incidents if not _can_mute(incident)), None):
        raise Declined(f"unmark the row that cannot be muted: {other['title']}")
    app = cast("DashboardApp", dashboard)
    if app.cluster is None:
        raise Declined(app.refusal_of_changes)
    connect = app.cluster.connect

    def store() -> None:
        warnings: list[str] = []
        try:
            with connect(FrontEnd(warn=warnings.append)) as session:
                done = _store_mute(session, incidents, duration)
        except LogctlError as error:
            app.call_later(app.say_error, error)
        else:
            app.call_later(app.say, f"{done}: {'; '.join(warnings) or _title(incidents)}")
        app.call_later(app.collector.read_now)

    threading.Thread(target=store, name="mute", daemon=True).start()


def _store_mute(session: Session, incidents: Sequence[Item], duration: str | None) -> str:
    """Add or remove the mutes, and return what was done. Raises LogctlError."""
    from logctl.admin.health.causes.mutes import mute_duration_ms, mute_of, mutes_at
    from logctl.admin.journal.declarations import identified_cluster

    cluster, mutes = identified_cluster(session), mutes_at(now_ms())
    if duration is None:
        mutes.remove(cluster, [incident["cause_name"] for incident in incidents])
        return "unmuted"
    until_ms = now_ms() + mute_duration_ms(duration)
    stored, *_ = mutes.add(cluster, [mute_of(row, until_ms)._replace(name=row["cause_name"]) for row in incidents])
    return f"muted for {duration}{scope_remark(stored.item())} (see :muted)"


def _ask_duration(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.health.causes.mutes import mute_duration_ms
    from logctl.tui.dialogs.ask_screen import AskScreen

    def take(duration: str, is_confirmed: bool) -> str:
        _set_mute(dashboard, items, duration)
        return ""

    lines = [_title(items), "Type a duration, such as 2h or 30d."]
    cast("DashboardApp", dashboard).push_screen(AskScreen("Mute for", lines, take, mute_duration_ms, "7d"))


_MUTE: Final = Action("causes.mute", "Mute", lambda app, items: _set_mute(app, items, "1d"), "Z", SOME)
_UNMUTE: Final = Action("causes.unmute", "Unmute", lambda app, items: _set_mute(app, items, None), "Z", SOME)
_MUTE_FOR: Final = Action("causes.mute-for", "Mute for a chosen time", _ask_duration, takes=SOME, hint=False)
