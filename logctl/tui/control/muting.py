"""The actions that mute and unmute a cause."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.contexts.session import FrontEnd, Session
from logctl.admin.listings.declarations import scope_remark
from logctl.client.deadline import now_ms
from logctl.common.errors import Declined, LogctlError
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.cluster_state import ACTIVE, is_muted, state_of
from logctl.tui.data.collect import Item

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp


def mute_actions(incident: Item) -> Sequence[Action]:
    """Return the actions for a row. A cluster that does not answer has no cause name, and cannot be muted."""
    if "cause_name" not in incident or state_of(incident) != ACTIVE:
        return ()
    return _UNMUTE if is_muted(incident) else _MUTE, _MUTE_FOR


def _set_mute(dashboard: Dashboard, incident: Item, duration: str | None) -> None:
    """Mute the incident's cause for the duration, or unmute it with None. A thread waits for the cluster."""
    app = cast("DashboardApp", dashboard)
    if app.cluster is None:
        raise Declined(app.refusal_of_changes)
    connect = app.cluster.connect

    def store() -> None:
        warnings: list[str] = []
        try:
            with connect(FrontEnd(warn=warnings.append)) as session:
                done = _store_mute(session, incident, duration)
        except LogctlError as error:
            app.call_later(app.say_error, error)
        else:
            app.call_later(app.say, f"{done}: {'; '.join(warnings) or incident['title']}")
        app.call_later(app.collector.read_now)

    threading.Thread(target=store, name="mute", daemon=True).start()


def _store_mute(session: Session, incident: Item, duration: str | None) -> str:
    """Add or remove the mute, and return what was done. Raises LogctlError."""
    from logctl.admin.changes.team.declarations import identified_cluster
    from logctl.admin.health.causes.mutes import mute_duration_ms, mute_of, mutes_at

    cluster, mutes, name = identified_cluster(session), mutes_at(now_ms()), incident["cause_name"]
    if duration is None:
        mutes.remove(cluster, [name])
        return "unmuted"
    [stored] = mutes.add(cluster, [mute_of(incident, now_ms() + mute_duration_ms(duration))._replace(name=name)])
    return f"muted for {duration}{scope_remark(stored.item())} (see :muted)"


def _ask_duration(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.health.causes.mutes import mute_duration_ms
    from logctl.tui.dialogs.ask_screen import AskScreen

    def take(duration: str, is_confirmed: bool) -> str:
        _set_mute(dashboard, items[0], duration)
        return ""

    lines = [items[0]["title"], "Type a duration, such as 2h or 30d."]
    cast("DashboardApp", dashboard).push_screen(AskScreen("Mute for", lines, take, mute_duration_ms, "7d"))


_MUTE: Final = Action("causes.mute", "Mute", lambda app, items: _set_mute(app, items[0], "1d"), "Z", ONE)
_UNMUTE: Final = Action("causes.unmute", "Unmute", lambda app, items: _set_mute(app, items[0], None), "Z", ONE)
_MUTE_FOR: Final = Action("causes.mute-for", "Mute for a chosen time", _ask_duration, takes=ONE, hint=False)
