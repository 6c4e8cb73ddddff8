"""Listeners whose certificates or settings change while the node runs.

`look` is called when settings have changed, and every second because files may have. A listener that differs from what
it was made of is made anew; connections that are open go on as they are. Where that fails, the listener stays as it is,
and the node's log says why, once for each state of the files.
"""

from __future__ import annotations

import os
from collections.abc import Callable
from typing import TYPE_CHECKING

from logctl.engine.listeners.secured_listener import SecuredListener
from logctl.engine.listeners.settings import ListenerSettings
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.engine.settings import Settings

_VALUES = (
    "ssl.principal.mapping.rules",
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "sasl.server.max.receive.size",
)


class ListenerReload:
    """Keeps `listeners` up to date."""

    def __init__(
        self, settings: Settings, listeners: dict[str, SecuredListener], say: Callable[[str, str], None]
    ) -> None:
        self._settings = settings
        self._listeners = listeners
        self._say = say
        self._sources = {name: self._source(one) for name, one in listeners.items()}
        self._faults: set[str] = set()

    def look(self) -> bool:
        """Make anew what has changed; whether there was anything."""
        changed = False
        for name, before in list(self._listeners.items()):
            source = self._source(before)
            if source == self._sources[name]:
                continue
            self._sources[name] = source
            try:
                self._listeners[name] = SecuredListener(self._settings, before.address, before)
            except UsageError as error:
                self._say("settings", f"{error.message}. The listener stays as it was. {error.hint}".strip())
            else:
                changed = True
                self._say("settings", f"Listener {name} has loaded its certificates and settings anew")
        self._refresh_mechanisms()
        return changed

    def _refresh_mechanisms(self) -> None:
        """Each fault is logged once, as long as it lasts."""
        with_sasl = [(name, one.mechanisms) for name, one in self._listeners.items() if one.mechanisms is not None]
        faults = {f"Listener {name}: {fault}" for name, mechanisms in with_sasl for fault in mechanisms.refresh()}
        for sentence in sorted(faults - self._faults):
            self._say("settings", sentence)
        self._faults = faults

    def _source(self, listener: SecuredListener) -> tuple[object, ...]:
        """What a listener is made of, to be compared."""
        own = ListenerSettings(self._settings, listener.address)
        tls = own.tls() if own.has_tls else None
        stores = (tls.trust, tls.identity, tls.key) if tls is not None else ()
        files = [_state(store.path) for store in stores if store is not None and store.path is not None]
        modules = [own.login_text(mechanism) for mechanism in own.mechanisms]
        return tls, files, own.client_auth, own.mechanisms, modules, [own.value(name) for name in _VALUES]


def _state(path: str) -> tuple[int, int, int] | None:
    try:
        status = os.stat(os.path.expanduser(path))
    except OSError:
        return None
    return status.st_mtime_ns, status.st_size, status.st_ino
