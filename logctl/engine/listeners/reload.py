"""Listeners whose certificates or settings change while the node runs.

`look` is called when settings have changed, and every second because files may have. A listener that differs from what
it was made of is made anew; connections that are open go on as they are. Where that fails, the listener stays as it is,
and the node's log says why, once for each state of the files.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING

from logctl.common.errors import UsageError
from logctl.engine.listeners import settings as listener_settings
from logctl.engine.listeners.secured_listener import SecuredListener
from logctl.engine.listeners.settings import ListenerSettings

if TYPE_CHECKING:
    from logctl.engine.config.settings import Settings

_VALUES = (
    "ssl.principal.mapping.rules",
    "connection.failed.authentication.delay.ms",
    "connections.max.reauth.ms",
    "sasl.server.max.receive.size",
)


class ListenerReload:
    """Keeps `listeners` up to date."""

    def __init__(
        self,
        settings: Settings,
        listeners: dict[str, SecuredListener],
        log_event: Callable[[str, str], None],
        has_peers: Callable[[], bool],
    ) -> None:
        self._has_peers = has_peers
        self._between_nodes = settings.inter_broker_name, settings.towards_controllers[0].name
        self._settings = settings
        self._listeners = listeners
        self._log_event = log_event
        self.checks_certificates = False
        """False during the start, when stored dynamic settings replace those of the file."""
        self._refusing: set[str] = set()
        self._sources = {name: _source(settings, one) for name, one in listeners.items()}
        self._faults: set[str] = set()

    def look(self) -> bool:
        """Make anew what has changed. True after a change, unless a listener between nodes refuses its files."""
        changed = False
        for name, before in list(self._listeners.items()):
            source = _source(self._settings, before)
            if source == self._sources[name]:
                continue
            self._sources[name] = source
            try:
                self._listeners[name] = self._replacement(self._settings, before)
            except UsageError as error:
                self._refusing.add(name)
                self._log_event("settings", f"{error.message}. Listener {name} is unchanged. {error.hint}".strip())
            else:
                changed = True
                self._refusing.discard(name)
                self._log_event("settings", f"Listener {name} has reloaded its certificates and settings")
        self._refresh_mechanisms()
        return changed and self._refusing.isdisjoint(self._between_nodes)

    def check_start(self) -> None:
        """Raises UsageError where stored settings restrict a listener's clients, and cannot be loaded."""
        for before in self._listeners.values():
            own = ListenerSettings(self._settings, before.address)
            of_file = own.of_file("")
            if own.has_tls and (own.client_auth, own.tls().trust) != (of_file.client_auth, of_file.tls().trust):
                try:
                    SecuredListener(self._settings, before.address, before)
                except UsageError as error:
                    hint = (
                        "TLS settings stored with `logctl config set` name a keystore or truststore file that cannot "
                        "be loaded: put the file back at its configured path, then start the node"
                    )
                    raise UsageError(error.message, hint) from None

    def check(self, dynamic: Mapping[str, str]) -> None:
        """Raises UsageError where a listener could not take these dynamic settings."""
        settings = self._settings.with_dynamic(dynamic)
        for outgoing in () if settings.is_controller else settings.towards_controllers:
            wanted, now = (ListenerSettings(one, outgoing) for one in (settings, self._settings))
            if wanted.tls() not in (now.tls(), now.of_file("").tls()):
                hint = "Replace the keystore or truststore in place, or set the new path in the broker's config file"
                raise UsageError(
                    f"this broker has no listener {outgoing.name}, so it cannot verify a new keystore or truststore "
                    "for its connections to the controllers",
                    hint,
                )
        for before in self._listeners.values():
            if _source(settings, before) != _source(self._settings, before):
                listener_settings.check(settings, before.address, "with this change")
                self._replacement(settings, before, keeps_subject=True)

    def _replacement(
        self, settings: Settings, before: SecuredListener, *, keeps_subject: bool = False
    ) -> SecuredListener:
        """Raises UsageError."""
        after, own = SecuredListener(settings, before.address, before), ListenerSettings(settings, before.address)
        if own.has_tls and self.checks_certificates:
            from logctl.engine.listeners import certificate_change

            certificate_change.check_certificates(own, before, after)
            if keeps_subject:
                certificate_change.check_subject(own, before, after)
            if self._has_peers() and own.name in self._between_nodes:
                certificate_change.check_between_nodes(own, before, after)
        return after

    def _refresh_mechanisms(self) -> None:
        """Each fault is logged once, as long as it lasts."""
        with_sasl = [(name, one.mechanisms) for name, one in self._listeners.items() if one.mechanisms is not None]
        faults = {f"Listener {name}: {fault}" for name, mechanisms in with_sasl for fault in mechanisms.refresh()}
        for message in sorted(faults - self._faults):
            self._log_event("settings", message)
        self._faults = faults


def _source(settings: Settings, listener: SecuredListener) -> tuple[object, ...]:
    """What a listener is made of, to be compared."""
    own = ListenerSettings(settings, listener.address)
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
