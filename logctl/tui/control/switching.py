"""Showing the cluster of another context.

The other cluster is reached in a thread. Until it answers, and where it does not, the dashboard goes on showing the one
before; a cluster that is slow to answer is named after a moment.
"""

from __future__ import annotations

import threading
from typing import TYPE_CHECKING, Final

from textual import events
from textual.app import ComposeResult
from textual.containers import Vertical
from textual.widgets import Input, Static

from logctl.admin.contexts.session import FrontEnd
from logctl.admin.contexts.target import ClusterTarget, resolve_connection
from logctl.admin.listings.text import neutral
from logctl.common.errors import Cancelled, LogctlError, unexpected
from logctl.tui.data.cluster import ShownCluster
from logctl.tui.dialogs.dialog import Dialog
from logctl.tui.dialogs.dialog_keys import DialogKeys

if TYPE_CHECKING:
    from logctl.tui.app import DashboardApp

_SLOW_S: Final = 0.7


def switch(app: DashboardApp, context: str) -> None:
    """Show the cluster of the context as soon as it answers. Only the newest switch counts."""
    app.wanted_context = context
    app.say(f"connecting to {context}")
    app.set_timer(_SLOW_S, lambda: _say_slow(app, context))
    threading.Thread(target=_reach, args=(app, context), name=f"reach {context}", daemon=True).start()


def _say_slow(app: DashboardApp, context: str) -> None:
    if app.wanted_context == context:
        app.say(f"context {context} does not answer yet; switching to it once connected", error=True)


def _reach(app: DashboardApp, context: str) -> None:
    """In a thread of its own."""
    warnings: list[str] = []
    read_only = app.cluster is not None and app.cluster.read_only
    try:
        target = ClusterTarget(context=context)
        cluster = ShownCluster(
            target, resolve_connection(target, lambda purpose: _ask(app, purpose)), read_only=read_only
        )
        with cluster.connect(FrontEnd(warn=warnings.append)) as session:
            session.cluster.refresh(session.deadline)
    except LogctlError as error:
        app.call_later(_refused, app, context, error)
    except Exception as bug:
        app.call_later(_refused, app, context, unexpected(bug))
    else:
        app.call_later(_answered, app, context, cluster, warnings)


def _refused(app: DashboardApp, context: str, error: LogctlError) -> None:
    if app.wanted_context == context:
        app.wanted_context = ""
        app.say(f"{context}: {error.message}", error=True)


def _answered(app: DashboardApp, context: str, cluster: ShownCluster, warnings: list[str]) -> None:
    if app.wanted_context == context:
        app.wanted_context = ""
        app.show_cluster(cluster)
        app.say(warnings[0] if warnings else f"switched to context {context}", error=bool(warnings))


def _ask(app: DashboardApp, purpose: str) -> str:
    """What the operator types for a context whose password is to be asked for. Raises Cancelled."""
    typed: list[str | None] = []
    done = threading.Event()

    def take(text: str | None) -> None:
        typed.append(text)
        done.set()

    def show() -> None:
        app.push_screen(SecretScreen(purpose), take)

    app.call_later(show)
    done.wait()
    if typed[0] is None:
        raise Cancelled("cancelled: the context was not switched")
    return typed[0]


class SecretScreen(Dialog[str | None]):
    """Asks for a password, which is not shown. Answers None after escape."""

    def __init__(self, purpose: str) -> None:
        super().__init__()
        self._purpose = purpose

    def compose(self) -> ComposeResult:
        with Vertical(classes="dialog"):
            yield Static(neutral(self._purpose), classes="title", markup=False)
            yield Input(password=True, compact=True)
            yield DialogKeys([("enter", "continue"), ("esc", "cancel")])

    def on_input_submitted(self, event: Input.Submitted) -> None:
        event.stop()
        self.dismiss(event.value)

    def on_key(self, event: events.Key) -> None:
        if event.key == "escape":
            event.stop()
            self.dismiss(None)
